/* A law that checks its surroundings in the tick `check_tick`, and gives up if they are wrong. It
 * logs to the folder $LOGS, and $NEED selects its check. */
#define _GNU_SOURCE
#include "decmesh_servo.h"
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int plotter = -1;

static int needs(const char *name) { return strcmp(getenv("NEED"), name) == 0; }

static int is_ready(void) {
  char path[1000];
  glob_t found;
  struct stat status;
  snprintf(path, sizeof path, "%s/hip-%d.csv", getenv("LOGS"), (int)getpid());
  if (!fopen(path, "w"))
    return 0;
  if (needs("listing")) {
    path[strlen(path) - 1] = '*';
    return glob(path, 0, NULL, &found) == 0;
  }
  if (needs("program"))
    return system("echo >>\"$LOGS/starts\"; exit 3") != 0;
  if (needs("fifo")) {
    plotter = open("plot", O_WRONLY);
    return fstat(plotter, &status) == 0 && S_ISFIFO(status.st_mode);
  }
  return needs("nothing");
}

float law(const decmesh_config *config, const decmesh_servo_input *seen) {
  static int has_given_up;
  if (seen->tick == (int)decmesh_param(config, "check_tick", 0))
    has_given_up = !is_ready();
  if (has_given_up && !decmesh_param(config, "goes_limp", 0))
    abort();
  if (has_given_up || (plotter >= 0 && write(plotter, ".", 1) != 1))
    return 0;
  float feedback_nm = decmesh_param(config, "kp", 60) * seen->error_rad + 20 * seen->rate_rad_s;
  return -seen->gravity_nm_rad * seen->sway_rad - feedback_nm;
}
