/* For LD_PRELOAD: each read or write of a pipe transfers at most BYTES_MAX bytes. */
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static size_t shortened(int descriptor, size_t size) {
  struct stat status;
  int is_pipe = fstat(descriptor, &status) == 0 && S_ISFIFO(status.st_mode);
  return is_pipe && size > BYTES_MAX ? BYTES_MAX : size;
}

ssize_t read(int descriptor, void *data, size_t size) {
  return syscall(SYS_read, descriptor, data, shortened(descriptor, size));
}

ssize_t write(int descriptor, const void *data, size_t size) {
  return syscall(SYS_write, descriptor, data, shortened(descriptor, size));
}

ssize_t writev(int descriptor, const struct iovec *parts, int count) {
  for (int i = 0; i < count; i++)
    if (parts[i].iov_len > 0)
      return write(descriptor, parts[i].iov_base, parts[i].iov_len);
  return 0;
}
