"""Models of the sensors, motors and foot, parameterised by their data sheets."""
