/* Protects the user's files while a host library runs again, as protected_files.py does for Python.
 *
 * 1. The runner's definitions of these functions precede the C library's, also for C++ streams.
 *    Without DECMESH_COPIES, as in a real run, they change nothing.
 * 2. Before its first change, a file is copied to that folder. From then on, its path leads to the
 *    copy. New files are created there too. No original is touched, so a kill loses nothing.
 * 3. Devices, sockets and the scratch copy DECMESH_SCRATCH are used as they are.
 * 4. With a scratch copy, a FIFO becomes a plain file, and `system` and a writing `popen` start
 *    nothing. Code that needs them does not reproduce its run, and gets the real folder.
 *
 * This needs the flat symbol lookup of Linux. It reaches no other program and no raw system call.
 */
#define _GNU_SOURCE
#undef _FILE_OFFSET_BITS /* With these, the headers rename or define the functions. */
#undef _TIME_BITS
#undef _FORTIFY_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#ifdef __linux__
#include <sys/sendfile.h>

#define REAL(function) ((__typeof__(function) *)dlsym(RTLD_NEXT, #function))
#define PATH_AT(folder, path, changes) redirected(folder, path, changes, (char[PATH_MAX]){0})
#define PATH(path, changes) PATH_AT(AT_FDCWD, path, changes)
#define PRINT(buffer, ...) (snprintf(buffer, PATH_MAX, __VA_ARGS__) < PATH_MAX)

/* Like realpath, but the end of the path need not exist. */
static int resolve(const char *path, char *real) {
  char start[PATH_MAX], end[PATH_MAX], parent[PATH_MAX];
  if (realpath(path, real))
    return 1;
  const char *folder = PRINT(start, "%s", path) && PRINT(end, "%s", path) ? dirname(start) : path;
  return strcmp(folder, path) != 0 && resolve(folder, parent) &&
         PRINT(real, "%s/%s", parent, basename(end));
}

static int is_below(const char *real, const char *folder) {
  return folder && strncmp(real, folder, strlen(folder)) == 0 && real[strlen(folder)] == '/';
}

/* A large file must not count towards the timeout of a step. */
static void copy_file(const char *real, const char *copy) {
  sigset_t all, before;
  sigfillset(&all);
  sigprocmask(SIG_BLOCK, &all, &before);
  int from = REAL(open)(real, O_RDONLY), to = REAL(open)(copy, O_WRONLY | O_CREAT, 0600);
  while (sendfile(to, from, NULL, INT_MAX) > 0)
    continue;
  close(from);
  close(to);
  sigprocmask(SIG_SETMASK, &before, NULL);
}

/* Returns the path to use. Each changed path has a folder, which stays if its copy is removed. */
static const char *redirected(int folder, const char *path, int changes, char *copy) {
  const char *copies = getenv("DECMESH_COPIES"), *scratch = getenv("DECMESH_SCRATCH");
  if (!copies || !path || !*path)
    return path;
  char whole[PATH_MAX], real[PATH_MAX], place[PATH_MAX];
  int is_relative = folder != AT_FDCWD && *path != '/';
  if (is_relative && !PRINT(whole, "/proc/self/fd/%d/%s", folder, path))
    return "";
  if (!resolve(is_relative ? whole : path, real))
    return changes ? "" : path; /* No call accepts the empty path. */
  struct stat status;
  mode_t type = fstatat(folder, path, &status, 0) == 0 ? status.st_mode & S_IFMT : 0;
  int is_data = !type || (status.st_nlink && (type == S_IFREG || type == S_IFDIR));
  if (is_below(real, copies) || (is_data ? is_below(real, scratch) : !(type == S_IFIFO && scratch)))
    return path;
  uint64_t hash = UINT64_C(14695981039346656037); /* FNV-1a */
  for (const char *each = real; *each; each++)
    hash = (hash ^ (unsigned char)*each) * UINT64_C(1099511628211);
  if (!PRINT(place, "%s/%jx", copies, (uintmax_t)hash) || !PRINT(copy, "%s/copy", place))
    return "";
  if (!changes)
    return REAL(access)(place, F_OK) == 0 ? copy : path;
  REAL(mkdir)(copies, 0700);
  if (REAL(mkdir)(place, 0700) == 0 && type) {
    if (type == S_IFDIR)
      REAL(mkdir)(copy, 0700);
    else
      copy_file(type == S_IFREG ? real : "/dev/null", copy);
  }
  return copy;
}

static int writes(const char *mode) { return *mode != 'r' || strchr(mode, '+'); }

static int open_at(int folder, const char *path, int flags, va_list rest) {
  int is_unnamed = (flags & O_TMPFILE) == O_TMPFILE;
  mode_t mode = is_unnamed || flags & O_CREAT ? va_arg(rest, mode_t) : 0;
  int changes = !is_unnamed && flags & (O_WRONLY | O_RDWR | O_CREAT | O_TRUNC);
  return REAL(openat64)(folder, PATH_AT(folder, path, changes), flags, mode);
}

#define OPEN_AT(folder)                                                                            \
  va_list rest;                                                                                    \
  va_start(rest, flags);                                                                           \
  int descriptor = open_at(folder, path, flags, rest);                                             \
  va_end(rest);                                                                                    \
  return descriptor

/* These functions also have a name that ends with 64. */
#define DEFINE_FOR(bits)                                                                           \
  int open##bits(const char *path, int flags, ...) { OPEN_AT(AT_FDCWD); }                          \
  int openat##bits(int folder, const char *path, int flags, ...) { OPEN_AT(folder); }              \
  int __open##bits##_2(const char *path, int flags) { return open(path, flags); }                  \
  int creat##bits(const char *path, mode_t mode) {                                                 \
    return REAL(creat##bits)(PATH(path, 1), mode);                                                 \
  }                                                                                                \
  FILE *fopen##bits(const char *path, const char *mode) {                                          \
    return REAL(fopen##bits)(PATH(path, writes(mode)), mode);                                      \
  }                                                                                                \
  FILE *freopen##bits(const char *path, const char *mode, FILE *file) {                            \
    return REAL(freopen##bits)(PATH(path, writes(mode)), mode, file);                              \
  }                                                                                                \
  int truncate##bits(const char *path, off##bits##_t size) {                                       \
    return REAL(truncate##bits)(PATH(path, 1), size);                                              \
  }                                                                                                \
  int stat##bits(const char *path, struct stat##bits *status) {                                    \
    return fstatat##bits(AT_FDCWD, PATH(path, 0), status, 0);                                      \
  }                                                                                                \
  int mkstemp##bits(char *path) { return moved_to_copy(REAL(mkstemp##bits)(path), path); }

/* The C library creates a temporary file without these functions. */
static int moved_to_copy(int descriptor, const char *path) {
  if (descriptor < 0 || PATH(path, 1) == path)
    return descriptor;
  close(descriptor);
  REAL(unlink)(path);
  return open(path, O_RDWR);
}

DEFINE_FOR()
DEFINE_FOR(64)

int access(const char *path, int mode) { return REAL(access)(PATH(path, 0), mode); }
int chdir(const char *path) { return REAL(chdir)(PATH(path, 0)); }
int remove(const char *path) { return REAL(remove)(PATH(path, 1)); }
int unlink(const char *path) { return REAL(unlink)(PATH(path, 1)); }
int rmdir(const char *path) { return REAL(rmdir)(PATH(path, 1)); }
int rename(const char *from, const char *to) { return REAL(rename)(PATH(from, 1), PATH(to, 1)); }

int unlinkat(int folder, const char *path, int flags) {
  return REAL(unlinkat)(folder, PATH_AT(folder, path, 1), flags);
}

int mkdir(const char *path, mode_t mode) {
  return REAL(mkdir)(PATH(path, access(path, F_OK) != 0), mode);
}

int system(const char *command) {
  return REAL(system)(command && getenv("DECMESH_SCRATCH") ? ":" : command);
}

FILE *popen(const char *command, const char *mode) {
  return REAL(popen)(*mode == 'w' && getenv("DECMESH_SCRATCH") ? "cat >/dev/null" : command, mode);
}
#endif
