/* Makes a control law a step function, so that the host's runner and the chip's port can run it.
 * The part of its input after the readings arrives as two frames; servo.py is the other end. */
#undef DECMESH_SERVO
#include "decmesh_servo.h"
#include <stddef.h>

enum { START = offsetof(decmesh_servo_input, tick), SIZE = sizeof(decmesh_servo_input) - START };

extern decmesh_servo *decmesh_named_servo;

void decmesh_step(const decmesh_config *config, const decmesh_inputs *in, decmesh_outputs *out) {
  if (in->frame_count < 2)
    return;
  /* A chip that is late has the frames of several ticks. */
  const decmesh_frame *newest = &in->frames[in->frame_count - 2];
  decmesh_servo_input seen;
  seen.readings = in->readings;
  memcpy((char *)&seen + START, newest[0].data, DECMESH_DATA_MAX);
  memcpy((char *)&seen + START + DECMESH_DATA_MAX, newest[1].data, SIZE - DECMESH_DATA_MAX);
  out->torque_nm = decmesh_named_servo(config, &seen);
}
