/* The C++ runtime for a toolchain without libstdc++. The firmware's own definitions replace it. */
#include <stdlib.h>

#define OPTIONAL __attribute__((weak))

OPTIONAL void *operator new(size_t size) {
  void *memory = malloc(size ? size : 1);
  if (!memory)
    abort();
  return memory;
}

OPTIONAL void *operator new[](size_t size) { return operator new(size); }
OPTIONAL void operator delete(void *memory) noexcept { free(memory); }
OPTIONAL void operator delete[](void *memory) noexcept { operator delete(memory); }
OPTIONAL void operator delete(void *memory, size_t) noexcept { operator delete(memory); }
OPTIONAL void operator delete[](void *memory, size_t) noexcept { operator delete[](memory); }

extern "C" OPTIONAL void __cxa_pure_virtual() { abort(); }

/* The Arm ABI's name of __cxa_atexit, which registers the destructor of a static object. */
extern "C" int __cxa_atexit(void (*destructor)(void *), void *object, void *handle);
extern "C" OPTIONAL int __aeabi_atexit(void *object, void (*destructor)(void *), void *handle) {
  return __cxa_atexit(destructor, object, handle);
}
