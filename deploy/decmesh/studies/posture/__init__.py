"""Postural response to a moving support, measured with the methods used for humans."""
