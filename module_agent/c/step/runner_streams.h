/* The buffered files of a host library. */
#pragma once

/* Writes the buffers of all C streams, and of the C++ file streams that the main thread uses. */
void flush_streams(void);
