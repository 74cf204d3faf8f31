/* Protects the user's files while a host library runs again, as protected_files.py does for Python.
 *
 * 1. The runner's definitions of these functions precede the C library's, also for C++ streams.
 *    Without DECMESH_COPIES, as in a real run, each only calls the next function of its name.
 * 2. Before its first change, a file is copied to that folder. From then on, its path leads to the
 *    copy. New files are created there too. No original is touched, so a kill loses nothing. A
 *    symbolic link has a copy of its own.
 * 3. Devices, sockets and the scratch copy DECMESH_SCRATCH are used as they are.
 * 4. With a scratch copy, a FIFO becomes a plain file, and `system` and a writing `popen` start
 *    nothing. The folder `withheld` among the copies then shows that the code may need them.
 *
 * Further functions are not worth adding: failed_repeat.py judges the failures that they cause.
 * This needs the flat symbol lookup of Linux. It reaches no other program and no raw system call.
 * Preloading it would break healthy JSON programs: they execute files that they have just built,
 * bind sockets in new folders, or have a sanitizer that must be loaded first.
 */
#define _GNU_SOURCE
#undef _FILE_OFFSET_BITS /* With these, the headers rename or define the functions. */
#undef _TIME_BITS
#undef _FORTIFY_SOURCE
#include <dlfcn.h>
#include <errno.h>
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
#include <sys/statvfs.h>
#include <unistd.h>

#ifdef __linux__
#include <alloca.h>
#include <sys/sendfile.h>

/* These functions have a second name in glibc, which contains 64. */
// clang-format off
#define SIZED(X, bits) \
  X(open##bits) X(openat##bits) X(__open##bits##_2) X(__openat##bits##_2) \
  X(creat##bits) X(fopen##bits) X(freopen##bits) X(truncate##bits) X(stat##bits) \
  X(lstat##bits) X(statvfs##bits) X(mkstemps##bits)
#define OTHERS(X) \
  X(access) X(chdir) X(remove) X(unlink) X(unlinkat) X(rmdir) X(rename) X(renameat) X(renameat2) \
  X(mkdir) X(chmod) X(symlink) X(symlinkat) X(readlink) X(link) X(system) X(popen)
#define EACH_FUNCTION(X) SIZED(X, ) SIZED(X, 64) OTHERS(X)
// clang-format on
#define DECLARE(function) static void *next_##function;
#define LOOK_UP(function) next_##function = dlsym(RTLD_NEXT, #function);

EACH_FUNCTION(DECLARE)
static const char *copies, *scratch;

/* This runs once, because dlsym clears dlerror and is unsafe in a signal handler, and because the
 * library may change its environment. The constructor of another library can need it earlier. */
__attribute__((constructor)) static void prepare(void) {
  static int is_prepared;
  if (is_prepared)
    return;
  EACH_FUNCTION(LOOK_UP)
  dlerror(); /* A C library that lacks a function has no caller of it either. */
  copies = getenv("DECMESH_COPIES");
  scratch = copies ? getenv("DECMESH_SCRATCH") : NULL;
  is_prepared = 1;
}

#define REAL(function) (prepare(), (__typeof__(function) *)next_##function)
/* A real run allocates no buffer, because a thread's stack can be small. */
#define PATH_AT(folder, path, use)                                                                 \
  (prepare(), copies ? redirected(folder, path, use, alloca(PATH_MAX)) : (path))
#define PATH(path, use) PATH_AT(AT_FDCWD, path, use)
#define PRINT(buffer, ...) (snprintf(buffer, PATH_MAX, __VA_ARGS__) < PATH_MAX)

#ifdef __GLIBC__
/* The C library's realpath. An older dlsym gives a version of it that rejects NULL. */
char *__realpath_chk(const char *path, char *real, size_t size);
#define real_path(path, real) __realpath_chk(path, real, PATH_MAX)
#else
#define real_path realpath
#endif

/* The use of a path: whether a call changes it, and whether it means a final link itself. */
enum { READ = 0, CHANGE = 1, READ_ENTRY = 2, CHANGE_ENTRY = CHANGE | READ_ENTRY };
enum { LINKS_MAX = 8 };

/* Each changed path has a folder, which stays if its copy is removed. Returns whether it exists. */
static int has_copy(const char *real, char *place, char *copy) {
  uint64_t hash = UINT64_C(14695981039346656037); /* FNV-1a */
  for (const char *each = real; *each; each++)
    hash = (hash ^ (unsigned char)*each) * UINT64_C(1099511628211);
  if (!PRINT(place, "%s/%jx", copies, (uintmax_t)hash) || !PRINT(copy, "%s/copy", place))
    *place = *copy = 0; /* No call accepts the empty path. */
  return REAL(access)(place, F_OK) == 0;
}

static int read_link(const char *path, char *target) {
  ssize_t size = REAL(readlink)(path, target, PATH_MAX - 1);
  target[size < 0 ? 0 : size] = 0;
  return size > 0;
}

/* Like realpath, but the end of the path need not exist. Counts the links of the repeat that it
 * follows. Within a path that exists, only the original links are followed. */
static int resolve(const char *path, int follows, char *real, int *links) {
  char start[PATH_MAX], end[PATH_MAX], parent[PATH_MAX];
  if (!PRINT(start, "%s", path) || !PRINT(end, "%s", path))
    return 0;
  const char *folder = dirname(start), *name = basename(end);
  if ((!strcmp(name, "/") || !strcmp(name, ".") || !strcmp(name, "..")) && real_path(path, real))
    return 1;
  if (!strcmp(folder, path) || !(real_path(folder, parent) || resolve(folder, 1, parent, links)))
    return 0;
  if (!PRINT(real, "%s/%s", parent[1] ? parent : "", name))
    return 0;
  if (!follows)
    return 1;
  if (!has_copy(real, start, end))
    return !real_path(real, start) || PRINT(real, "%s", start);
  if (!read_link(end, start))
    return 1;
  return ++*links <= LINKS_MAX && PRINT(end, "%s/%s", *start == '/' ? "" : parent, start) &&
         resolve(end, 1, real, links);
}

static int is_below(const char *real, const char *folder) {
  return folder && strncmp(real, folder, strlen(folder)) == 0 && real[strlen(folder)] == '/';
}

/* A large file must not count towards the timeout of a step. */
static void copy_file(const char *real, const char *copy, mode_t mode) {
  sigset_t all, before;
  sigfillset(&all);
  sigprocmask(SIG_BLOCK, &all, &before);
  int from = REAL(open)(real, O_RDONLY), to = REAL(open)(copy, O_WRONLY | O_CREAT, 0600);
  while (sendfile(to, from, NULL, INT_MAX) > 0)
    continue;
  fchmod(to, mode & 07777);
  close(from);
  close(to);
  sigprocmask(SIG_SETMASK, &before, NULL);
}

static const char *redirected(int folder, const char *path, int use, char *copy);

/* Returns the type of the folder of a resolved path as the repeat sees it; 0 if it is absent.
 * Before 2.33, glibc exports no stat. */
static mode_t folder_type(const char *real) {
  char folder[PATH_MAX];
  struct stat status;
  if (!PRINT(folder, "%s", real) || fstatat(AT_FDCWD, PATH(dirname(folder), READ), &status, 0) != 0)
    return 0;
  return status.st_mode & S_IFMT;
}

static void make_copy(const char *real, const char *copy, mode_t mode) {
  char target[PATH_MAX];
  if (S_ISDIR(mode))
    REAL(mkdir)(copy, 0700);
  else if (S_ISLNK(mode) && read_link(real, target))
    REAL(symlink)(target, copy);
  else
    copy_file(S_ISREG(mode) ? real : "/dev/null", copy, mode);
}

/* Returns whether a FIFO or a command must stay untouched, and records that. */
static int withhold(void) {
  char mark[PATH_MAX];
  int callers_errno = errno;
  if (scratch && PRINT(mark, "%s/withheld", copies)) {
    REAL(mkdir)(copies, 0700);
    REAL(mkdir)(mark, 0700);
  }
  errno = callers_errno;
  return scratch != NULL;
}

/* Returns `path`, or another one in the buffer `copy`. */
static const char *path_to_use(int folder, const char *path, int use, char *copy) {
  if (!path || !*path)
    return path;
  char whole[PATH_MAX], real[PATH_MAX], place[PATH_MAX];
  int is_relative = folder != AT_FDCWD && *path != '/', follows = !(use & READ_ENTRY), links = 0;
  if (is_relative && !PRINT(whole, "/proc/self/fd/%d/%s", folder, path))
    return "";
  if (!resolve(is_relative ? whole : path, follows, real, &links))
    return use & CHANGE ? "" : path;
  struct stat status;
  int exists =
      fstatat(folder, links ? real : path, &status, follows ? 0 : AT_SYMLINK_NOFOLLOW) == 0;
  mode_t type = exists ? status.st_mode & S_IFMT : 0;
  int is_data = !type || (status.st_nlink && (S_ISREG(type) || S_ISDIR(type) || S_ISLNK(type)));
  int is_spared = is_below(real, copies) ||
                  (is_data ? is_below(real, scratch) : !(S_ISFIFO(type) && withhold()));
  if (!is_spared && has_copy(real, place, copy))
    return copy;
  if (is_spared || !(use & CHANGE))
    return links ? strcpy(copy, real) : path;
  mode_t parent = type ? S_IFDIR : folder_type(real);
  if (parent != S_IFDIR)
    return parent ? path : ""; /* The call fails as in a real run. */
  REAL(mkdir)(copies, 0700);
  if (REAL(mkdir)(place, 0700) == 0 && type)
    make_copy(real, copy, status.st_mode);
  return copy;
}

__attribute__((noinline)) static const char *redirected(int folder, const char *path, int use,
                                                        char *copy) {
  int callers_errno = errno;
  path = path_to_use(folder, path, use, copy);
  errno = callers_errno;
  return path;
}

static int writes(const char *mode) { return *mode != 'r' || strchr(mode, '+'); }

static int is_unnamed(int flags) { return (flags & O_TMPFILE) == O_TMPFILE; }

static int changes_file(int flags) {
  return !is_unnamed(flags) && flags & (O_WRONLY | O_RDWR | O_CREAT | O_TRUNC);
}

#define TAKE_MODE                                                                                  \
  va_list rest;                                                                                    \
  va_start(rest, flags);                                                                           \
  mode_t mode = is_unnamed(flags) || flags & O_CREAT ? va_arg(rest, mode_t) : 0;                   \
  va_end(rest)

/* A build with _FORTIFY_SOURCE calls the names that end with _2. */
#define DEFINE_FOR(bits)                                                                           \
  int open##bits(const char *path, int flags, ...) {                                               \
    TAKE_MODE;                                                                                     \
    return REAL(open##bits)(PATH(path, changes_file(flags)), flags, mode);                         \
  }                                                                                                \
  int openat##bits(int folder, const char *path, int flags, ...) {                                 \
    TAKE_MODE;                                                                                     \
    return REAL(openat##bits)(folder, PATH_AT(folder, path, changes_file(flags)), flags, mode);    \
  }                                                                                                \
  int __open##bits##_2(const char *path, int flags) {                                              \
    return REAL(__open##bits##_2)(PATH(path, changes_file(flags)), flags);                         \
  }                                                                                                \
  int __openat##bits##_2(int folder, const char *path, int flags) {                                \
    return REAL(__openat##bits##_2)(folder, PATH_AT(folder, path, changes_file(flags)), flags);    \
  }                                                                                                \
  int creat##bits(const char *path, mode_t mode) {                                                 \
    return REAL(creat##bits)(PATH(path, CHANGE), mode);                                            \
  }                                                                                                \
  FILE *fopen##bits(const char *path, const char *mode) {                                          \
    return REAL(fopen##bits)(PATH(path, writes(mode)), mode);                                      \
  }                                                                                                \
  FILE *freopen##bits(const char *path, const char *mode, FILE *file) {                            \
    return REAL(freopen##bits)(PATH(path, writes(mode)), mode, file);                              \
  }                                                                                                \
  int truncate##bits(const char *path, off##bits##_t size) {                                       \
    return REAL(truncate##bits)(PATH(path, CHANGE), size);                                         \
  }                                                                                                \
  int stat##bits(const char *path, struct stat##bits *status) {                                    \
    return REAL(stat##bits)(PATH(path, READ), status);                                             \
  }                                                                                                \
  int lstat##bits(const char *path, struct stat##bits *status) {                                   \
    return REAL(lstat##bits)(PATH(path, READ_ENTRY), status);                                      \
  }                                                                                                \
  int statvfs##bits(const char *path, struct statvfs##bits *status) {                              \
    return REAL(statvfs##bits)(PATH(path, READ), status);                                          \
  }                                                                                                \
  int mkstemps##bits(char *path, int suffix) {                                                     \
    return moved_to_copy(REAL(mkstemps##bits)(path, suffix), path);                                \
  }                                                                                                \
  int mkstemp##bits(char *path) { return mkstemps##bits(path, 0); }

/* The C library creates a temporary file without these functions. */
static int moved_to_copy(int descriptor, const char *path) {
  if (descriptor < 0 || PATH(path, CHANGE) == path)
    return descriptor;
  close(descriptor);
  REAL(unlink)(path);
  return open(path, O_RDWR);
}

DEFINE_FOR()
#ifdef __GLIBC__
DEFINE_FOR(64)

/* Only a path that the repeat has created leads to its copy, which has other neighbours. */
char *realpath(const char *path, char *real) {
  char *found = real_path(path, real);
  return found ? found : real_path(PATH(path, READ), real);
}
#endif

int access(const char *path, int mode) { return REAL(access)(PATH(path, READ), mode); }
int chdir(const char *path) { return REAL(chdir)(PATH(path, READ)); }
int chmod(const char *path, mode_t mode) { return REAL(chmod)(PATH(path, CHANGE), mode); }
int remove(const char *path) { return REAL(remove)(PATH(path, CHANGE_ENTRY)); }
int unlink(const char *path) { return REAL(unlink)(PATH(path, CHANGE_ENTRY)); }
int rmdir(const char *path) { return REAL(rmdir)(PATH(path, CHANGE_ENTRY)); }
int rename(const char *from, const char *to) {
  return REAL(rename)(PATH(from, CHANGE_ENTRY), PATH(to, CHANGE_ENTRY));
}

int unlinkat(int folder, const char *path, int flags) {
  return REAL(unlinkat)(folder, PATH_AT(folder, path, CHANGE_ENTRY), flags);
}

int renameat(int from_folder, const char *from, int to_folder, const char *to) {
  return REAL(renameat)(from_folder, PATH_AT(from_folder, from, CHANGE_ENTRY), to_folder,
                        PATH_AT(to_folder, to, CHANGE_ENTRY));
}

int renameat2(int from_folder, const char *from, int to_folder, const char *to, unsigned flags) {
  return REAL(renameat2)(from_folder, PATH_AT(from_folder, from, CHANGE_ENTRY), to_folder,
                         PATH_AT(to_folder, to, CHANGE_ENTRY), flags);
}

int symlink(const char *target, const char *path) {
  return REAL(symlink)(target, PATH(path, CHANGE_ENTRY));
}

int symlinkat(const char *target, int folder, const char *path) {
  return REAL(symlinkat)(target, folder, PATH_AT(folder, path, CHANGE_ENTRY));
}

ssize_t readlink(const char *path, char *target, size_t size) {
  return REAL(readlink)(PATH(path, READ_ENTRY), target, size);
}

int link(const char *from, const char *to) {
  return REAL(link)(PATH(from, CHANGE_ENTRY), PATH(to, CHANGE_ENTRY));
}

static int is_absent(const char *path) {
  int callers_errno = errno, result = access(path, F_OK);
  errno = callers_errno;
  return result != 0;
}

int mkdir(const char *path, mode_t mode) { return REAL(mkdir)(PATH(path, is_absent(path)), mode); }

int system(const char *command) {
  prepare();
  return REAL(system)(command && withhold() ? ":" : command);
}

FILE *popen(const char *command, const char *mode) {
  prepare();
  return REAL(popen)(*mode == 'w' && withhold() ? "cat >/dev/null" : command, mode);
}
#endif
