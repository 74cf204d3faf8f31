/* Flushes a host library's files after each step. No later moment is safe: the runner is killed at
 * its end and by an unplug, and a crash runs no destructor.
 *
 * C++ has no list of its open streams, so this file keeps one for libstdc++ on Linux.
 * 1. The runner's definitions of these members of std::basic_filebuf precede the library's.
 * 2. A buffer enters the list when it is written, or when another one is moved into it. Text that
 *    is swapped within its step waits for the next write.
 * 3. It leaves in the destructor of its member __basic_file, which no compiler can inline.
 * 4. Streams have no lock, so a buffer also leaves when another thread writes it.
 *
 * Unbuffered streams would need no list, but boards that share a log would mix their lines.
 */
#define _GNU_SOURCE
#include "runner_streams.h"
#include <stdio.h>

#ifdef __linux__
#include <dlfcn.h>
#include <pthread.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <wchar.h>

#define FILEBUF(type, member) "_ZNSt13basic_filebufI" #type "St11char_traitsI" #type "EE" member
#define FILE_DESTRUCTOR "_ZNSt12__basic_fileIcED1Ev"

/* A std::basic_filebuf has at least this size, and its __basic_file starts within it. */
enum { BUFFER_BYTES_MIN = 24 * sizeof(void *) };

typedef int sync_t(void *buffer);
typedef struct stream {
  void *buffer;
  sync_t *sync;
  struct stream *next;
} stream_t;

static stream_t *streams;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static _Thread_local int is_main_thread, is_flushing;

static void take_lock(void) { pthread_mutex_lock(&lock); }
static void release_lock(void) { pthread_mutex_unlock(&lock); }

__attribute__((constructor)) static void prepare(void) {
  is_main_thread = 1;
  pthread_atfork(take_lock, release_lock, release_lock);
}

/* RTLD_NEXT does not search the dependencies of a host library. */
static void *original(void *_Atomic *known, const char *name) {
  if (!*known)
    *known = dlsym(dlopen("libstdc++.so.6", RTLD_LAZY | RTLD_NOLOAD), name);
  return *known;
}

/* Lists the buffer that contains `address` with `sync`, or removes it if that is NULL. */
static void set_listed(void *address, sync_t *sync) {
  if (is_flushing)
    return;
  take_lock();
  stream_t **link = &streams;
  while (*link && (uintptr_t)address - (uintptr_t)(*link)->buffer >= BUFFER_BYTES_MIN)
    link = &(*link)->next;
  stream_t *found = *link;
  if (found && !sync) {
    *link = found->next;
    free(found);
  } else if (!found && sync && (*link = malloc(sizeof **link))) {
    **link = (stream_t){address, sync, NULL};
  }
  release_lock();
}

/* Defines a member that writes or moves. The first text of a buffer arrives by one of them. */
#define DEFINE_WRITER(type, result, name, member, parameters, arguments)                           \
  result name##_##type parameters __asm__(FILEBUF(type, member));                                  \
  result name##_##type parameters {                                                                \
    static void *_Atomic writer, *_Atomic sync;                                                    \
    set_listed(buffer, is_main_thread ? original(&sync, FILEBUF(type, "4syncEv")) : NULL);         \
    __typeof__(name##_##type) *call = original(&writer, FILEBUF(type, member));                    \
    return call arguments;                                                                         \
  }

DEFINE_WRITER(c, int, overflow, "8overflowEi", (void *buffer, int last), (buffer, last))
DEFINE_WRITER(w, wint_t, overflow, "8overflowEj", (void *buffer, wint_t last), (buffer, last))
DEFINE_WRITER(c, void *, construct, "C1EOS2_", (void *buffer, void *from), (buffer, from))
DEFINE_WRITER(c, void *, assign, "aSEOS2_", (void *buffer, void *from), (buffer, from))
#ifdef __LP64__
#define STREAMSIZE "l"
#else
#define STREAMSIZE "i"
#endif
DEFINE_WRITER(c, ptrdiff_t, xsputn, "6xsputnEPKc" STREAMSIZE,
              (void *buffer, const char *text, ptrdiff_t size), (buffer, text, size))
DEFINE_WRITER(w, ptrdiff_t, xsputn, "6xsputnEPKw" STREAMSIZE,
              (void *buffer, const wchar_t *text, ptrdiff_t size), (buffer, text, size))

/* On 32-bit ARM, a destructor returns its object. Elsewhere, the result is ignored. */
void *destroy_file(void *file) __asm__(FILE_DESTRUCTOR);
void *destroy_file(void *file) {
  static void *_Atomic destructor;
  set_listed(file, NULL);
  ((void (*)(void *))original(&destructor, FILE_DESTRUCTOR))(file);
  return file;
}

static void flush_cxx_streams(void) {
  take_lock();
  is_flushing = 1;
  for (stream_t *each = streams; each; each = each->next)
    each->sync(each->buffer);
  is_flushing = 0;
  release_lock();
}
#else
static void flush_cxx_streams(void) {}
#endif

#ifdef __GLIBC__
#include <stdio_ext.h>

/* glibc exports its list of streams, but no header declares it. */
void _IO_list_lock(void), _IO_list_unlock(void);
void *_IO_iter_begin(void), *_IO_iter_end(void), *_IO_iter_next(void *place);
FILE *_IO_iter_file(void *place);

/* fflush(NULL) would wait for a thread that is blocked in fgets, and the step would time out. */
static void flush_c_streams(void) {
  _IO_list_lock();
  for (void *place = _IO_iter_begin(); place != _IO_iter_end(); place = _IO_iter_next(place)) {
    FILE *file = _IO_iter_file(place);
    if (ftrylockfile(file) != 0)
      continue;
    if (__fpending(file))
      fflush(file);
    funlockfile(file);
  }
  _IO_list_unlock();
}
#else
static void flush_c_streams(void) { fflush(NULL); }
#endif

void flush_streams(void) {
  flush_cxx_streams();
  flush_c_streams();
}
