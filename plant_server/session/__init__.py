"""The plant's protocol logic, without I/O: enrolment, roster, commands and the tick barrier."""
