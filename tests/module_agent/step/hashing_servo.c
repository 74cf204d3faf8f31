/* A control law whose torque depends on every byte that it has received. It prints at random, and
 * fails in the way and at the call that its parameters select. */
#include "decmesh_servo.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { NO_FAILURE, CRASH, EXIT, KILL, NOT_A_NUMBER, INFINITE, SLOW };

static uint32_t hash = 2166136261u;

static void add(const void *data, size_t size) {
  for (size_t i = 0; i < size; i++)
    hash = (hash ^ ((const uint8_t *)data)[i]) * 16777619u;
}

static void print_at_random(uint32_t period) {
  if (period == 0 || (hash >> 8) % period != 0)
    return;
  switch ((hash >> 20) % 8) {
  case 0:
    printf("%20000s\n", "more than a tick keeps");
    break;
  case 1:
    for (int line = 0; line < 300; line++)
      puts("flood");
    break;
  case 2:
  case 3:
    printf(hash % 2 ? "unterminated" : " ");
    break;
  default:
    printf("%08x\n", (unsigned)hash);
  }
}

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  static int calls;
  add(config, sizeof *config);
  add(seen, sizeof *seen);
  print_at_random((uint32_t)decmesh_param(config, "print_period", 0));
  int is_due = calls++ == (int)decmesh_param(config, "fail_after", -1);
  switch (is_due ? (int)decmesh_param(config, "failure", NO_FAILURE) : NO_FAILURE) {
  case CRASH:
    __builtin_trap();
  case EXIT:
    exit(3);
  case KILL:
    raise(SIGKILL);
    break;
  case NOT_A_NUMBER:
    return NAN;
  case INFINITE:
    return -INFINITY;
  case SLOW:
    usleep(80000);
  }
  float servo_nm = seen->kp_nm_rad * seen->error_rad + seen->kd_nm_s_rad * seen->rate_rad_s;
  return (float)(hash >> 16) * 1e-6f - seen->gravity_nm_rad * seen->sway_rad - servo_nm;
}
