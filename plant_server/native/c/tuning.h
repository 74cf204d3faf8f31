/* Precedes every source file of the loop. With its generic tuning, GCC clears small structs by
 * `rep stos`, which is slow to start. Tuning affects neither the instruction set nor results. */
#if defined(__x86_64__) && __GNUC__ >= 11
#pragma GCC target("tune=skylake")
#endif
