/* Port of models.Scheduled, in Q16.16 with Q2.30 filter coefficients.
 * Model-written and model-labelled, without sight of the generated tests. */
#include "decmesh_servo.h"

typedef int32_t q16;
#define ONE 65536
#define Q(x) ((q16)((x)*65536.0 + ((x) < 0 ? -0.5 : 0.5)))

static int64_t clamp(int64_t x, int64_t low, int64_t high) {
  return x < low ? low : x > high ? high : x;
}

static q16 from_float(float x, float bound) {
  return (q16)lrintf(fmaxf(-bound, fminf(bound, x)) * ONE);
}

/* Rounds to nearest. Signed shifts are arithmetic on all our targets. */
static int64_t shift(int64_t x, int bits) { return (x + (INT64_C(1) << (bits - 1))) >> bits; }

static q16 mul(q16 a, q16 b) { return (q16)shift((int64_t)a * b, 16); }

#define PI 3.14159265358979323846
#define Q30(x) ((int64_t)((x)*1073741824.0 + ((x) < 0 ? -0.5 : 0.5)))

enum { KP_POINTS = 5, COGGING_POINTS = 8 };
static const q16 KP_TABLE[KP_POINTS] = {Q(130.0), Q(115.0), Q(95.0), Q(80.0), Q(65.0)};
static const q16 COGGING_NM[COGGING_POINTS] = {Q(0.0),   Q(0.18), Q(0.25),  Q(0.12),
                                               Q(-0.03), Q(-0.2), Q(-0.22), Q(-0.1)};
static const q16 KD = Q(16.0), STOP_NM_RAD = Q(80.0), LIMIT_NM = Q(140.0);
static const q16 STOP_LOW_RAD = Q(-25.0 * PI / 180.0), STOP_HIGH_RAD = Q(75.0 * PI / 180.0);

static q16 between(q16 low, q16 high, q16 part) { return low + mul(high - low, part); }

static q16 scheduled_kp(q16 error) {
  const q16 steps = (error < 0 ? -error : error) * 8; /* The points are 0.125 rad apart. */
  const int32_t index = steps >> 16;
  if (index >= KP_POINTS - 1)
    return KP_TABLE[KP_POINTS - 1];
  return between(KP_TABLE[index], KP_TABLE[index + 1], steps & 0xFFFF);
}

static q16 low_pass(q16 x) {
  static struct { q16 x1, x2, y1, y2; } past;
  int64_t sum = Q30(0.0675) * x + Q30(0.135) * past.x1 + Q30(0.0675) * past.x2;
  sum -= Q30(-1.143) * past.y1 + Q30(0.413) * past.y2;
  const q16 y = (q16)shift(sum, 30);
  past.x2 = past.x1;
  past.x1 = x;
  past.y2 = past.y1;
  past.y1 = y;
  return y;
}

static q16 cogging(q16 joint) {
  const q16 steps = mul(joint, Q(COGGING_POINTS * 24 / (2.0 * PI)));
  const uint32_t index = (uint32_t)(steps >> 16) % COGGING_POINTS;
  const q16 part = steps & (ONE - 1);
  return between(COGGING_NM[index], COGGING_NM[(index + 1) % COGGING_POINTS], part);
}

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  (void)config;
  const q16 error = from_float(seen->error_rad, 30.0f);
  const q16 joint = from_float(seen->joint_rad, 30.0f);
  const q16 rate = low_pass(from_float(seen->rate_rad_s, 200.0f));
  const q16 feedback = mul(scheduled_kp(error), error) + mul(KD, rate);
  const q16 stop = mul(STOP_NM_RAD, joint - (q16)clamp(joint, STOP_LOW_RAD, STOP_HIGH_RAD));
  const q16 stiffness = mul(Q(1.25), from_float(seen->gravity_nm_rad, 2000.0f));
  const q16 gravity = mul(stiffness, from_float(seen->sway_rad, 4.0f));
  const q16 torque = cogging(joint) - (gravity + feedback + stop);
  return (float)clamp(torque, -LIMIT_NM, LIMIT_NM) / ONE;
}
