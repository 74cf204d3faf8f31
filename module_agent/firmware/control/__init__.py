"""The DEC control law: the servo, and the estimation and compensation of disturbances."""
