/* The libm fingerprint that a board sends when it enrols (deploy/docs/reference/execution.md). */
#pragma once

#define FINGERPRINT_BYTES sizeof "sin=01234567;cos=01234567;atan2=01234567;exp=01234567"

void libm_fingerprint(char text[FINGERPRINT_BYTES]);
