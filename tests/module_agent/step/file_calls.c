/* Calls each function of runner_files.c, and prints the results. The working folder must contain
 * the files `old` and `folder/old`, and a link `latest` to that folder. The output is the same in
 * each such folder. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define CALL(call) (errno = 0, reported(#call, call))

/* A fortified build checks flags that are not constant in other functions. */
static volatile int appending = O_WRONLY | O_APPEND;

static int reported(const char *call, int result) {
  printf("%s: %d, errno %d\n", call, result, errno);
  return result;
}

static void describe(const char *path) {
  struct stat status;
  char text[64] = "";
  if (CALL(stat(path, &status)) != 0)
    return;
  FILE *file = fopen(path, "r");
  size_t size = fread(text, 1, sizeof text - 1, file);
  printf("%s: mode %o, %zu bytes, %s\n", path, (unsigned)status.st_mode, size, text);
  fclose(file);
}

static void write_to(int descriptor) {
  struct stat status;
  if (descriptor < 0 || fstat(descriptor, &status) != 0)
    return;
  printf("mode %o, flags %d\n", (unsigned)status.st_mode, fcntl(descriptor, F_GETFD));
  CALL(write(descriptor, "+", 1));
  close(descriptor);
}

static void print_to(FILE *file) { CALL(file && fputs("text", file) >= 0 && fclose(file) == 0); }

static void open_files(int folder) {
  write_to(CALL(open("old", appending)));
  write_to(CALL(openat(folder, "old", appending)));
  write_to(CALL(open("old", O_WRONLY | O_CREAT | O_EXCL, 0600)));
  write_to(CALL(open("absent", O_WRONLY)));
  write_to(CALL(open("", O_RDONLY)));
  write_to(CALL(open("folder", O_WRONLY)));
  write_to(CALL(open("new", O_WRONLY | O_CREAT | O_CLOEXEC, 0751)));
  write_to(CALL(openat(folder, "new", O_WRONLY | O_CREAT, 0640)));
  write_to(CALL(open(".", O_TMPFILE | O_RDWR, 0641)));
  write_to(CALL(openat(folder, ".", O_TMPFILE | O_RDWR, 0604)));
  write_to(CALL(creat("created", 0700)));
  write_to(CALL(open("/dev/null", O_WRONLY)));
  print_to(fopen("old", "a"));
  print_to(fopen("folder/old", "r+"));
  print_to(freopen("reopened", "w", fopen("old", "r")));
  print_to(freopen(NULL, "a", fopen("reopened", "a")));
  CALL(fopen("old", "wx") != NULL);
  CALL(fopen("absent", "r") != NULL);
  CALL(fopen("absent/new", "w") != NULL);
  CALL(fopen("old/new", "w") != NULL);
  describe("old");
  describe("folder/old");
  describe("reopened");
}

static void move_files(int folder) {
  char temporary[] = "temporary-XXXXXX";
  write_to(CALL(mkstemp(temporary)));
  CALL(rename(temporary, "saved"));
  char unique[] = "unique-XXXXXX.csv";
  write_to(CALL(mkstemps(unique, 4)));
  CALL(rename(unique, "named"));
  CALL(lstat("saved", &(struct stat){0}));
  CALL(chmod("old", 0740));
  CALL(truncate("old", 3));
  CALL(rename("old", "old.1"));
  CALL(access("old", F_OK));
  CALL(rename("absent", "saved"));
  CALL(renameat(AT_FDCWD, "new", folder, "old"));
  CALL(renameat2(AT_FDCWD, "created", folder, "old", RENAME_NOREPLACE));
  describe("saved");
  describe("old.1");
  describe("folder/old");
  CALL(unlinkat(folder, "old", 0));
  CALL(unlink("folder/old"));
  CALL(remove("created"));
}

static void replace_links(int folder) {
  char target[64] = "";
  CALL(symlink("old", "latest"));
  CALL(unlink("latest"));
  CALL(access("folder", F_OK));
  CALL(mkdir("today", 0755));
  CALL(symlink("today", "latest"));
  CALL(readlink("latest", target, sizeof target - 1));
  puts(target);
  print_to(fopen("today/log", "w"));
  CALL(symlinkat("../old", folder, "link"));
  CALL(rename("folder/link", "folder/moved"));
  print_to(fopen("folder/moved", "a"));
  CALL(link("old", "second"));
  describe("old");
  describe("second");
  CALL(symlink("today", "fresh"));
  describe("fresh/log");
  CALL(symlink("loop", "loop"));
  CALL(access("loop", F_OK) == 0 || (errno = 0));
}

static int resolves(const char *path) {
  char *real = realpath(path, NULL);
  int is_found = real != NULL;
  free(real);
  errno = is_found ? 0 : errno;
  return is_found;
}

static void change_folders(void) {
  CALL(mkdir("folder", 0755));
  CALL(mkdir("empty", 0755));
  CALL(rmdir("empty"));
  CALL(mkdir("logs", 0750));
  CALL(mkdir("logs/today", 0750));
  print_to(fopen("logs/today/log", "w"));
  describe("logs/today/log");
  CALL(statvfs("logs/today", &(struct statvfs){0}));
  CALL(resolves("logs/today"));
  CALL(resolves("absent"));
  CALL(chdir("absent"));
  CALL(chdir("logs"));
  print_to(fopen("log", "w"));
}

int main(void) {
  umask(022);
  int folder = open("folder", O_RDONLY | O_DIRECTORY);
  dlopen("absent.so", RTLD_NOW);
  open_files(folder);
  printf("dlerror is kept: %d\n", dlerror() != NULL);
  replace_links(folder);
  move_files(folder);
  change_folders();
  CALL(system("exit 3"));
  CALL(pclose(popen("exit 4", "w")));
  return 0;
}
