/* Port of models.LeakyPid, in Q16.16 with a Q32 integrator and a sine table.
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

static const q16 KP = Q(85.0), KI = Q(30.0), KD = Q(17.0), WEIGHT_NM_KG = Q(9.81 * 0.25);
static const q16 TRACK_PER_S = Q(4.0), LEAK_PER_S = Q(0.5), LIMIT_NM = Q(100.0);
static const int64_t INTEGRAL_Q32 = INT64_C(15) << 32;

/* A quarter of a wave, in 64 steps. */
static const q16 SINE[65] = {
    0,     1608,  3216,  4821,  6424,  8022,  9616,  11204, 12785, 14359, 15924, 17479, 19024,
    20557, 22078, 23586, 25080, 26558, 28020, 29466, 30893, 32303, 33692, 35062, 36410, 37736,
    39040, 40320, 41576, 42806, 44011, 45190, 46341, 47464, 48559, 49624, 50660, 51665, 52639,
    53581, 54491, 55368, 56212, 57022, 57798, 58538, 59244, 59914, 60547, 61145, 61705, 62228,
    62714, 63162, 63572, 63944, 64277, 64571, 64827, 65043, 65220, 65358, 65457, 65516, 65536,
};

static int64_t integral_q32;

/* For angles from -pi to pi. */
static q16 sine(q16 rad) {
  q16 steps = mul(rad < 0 ? -rad : rad, Q(128.0 / 3.14159265358979));
  if (steps > 64 * ONE)
    steps = (q16)clamp(128 * ONE - steps, 0, 64 * ONE);
  const int32_t index = steps >> 16;
  q16 value = SINE[index];
  if (index < 64)
    value += mul(SINE[index + 1] - value, steps & 0xFFFF);
  return rad < 0 ? -value : value;
}

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  const int64_t dt_q30 = llrintf(config->tick_s * (float)(1 << 30));
  const q16 error = from_float(seen->error_rad, 30.0f);
  const q16 rate = from_float(seen->rate_rad_s, 200.0f);
  const q16 weight = mul(WEIGHT_NM_KG, from_float(seen->supported_kg, 500.0f));
  const q16 gravity = mul(weight, sine(from_float(seen->sway_rad, 4.0f)));
  const q16 integral = (q16)shift(integral_q32, 16);
  const q16 wanted = gravity + mul(KP, error) + mul(KD, rate) + integral;
  const q16 limited = (q16)clamp(wanted, -LIMIT_NM, LIMIT_NM);
  int64_t slope = (int64_t)mul(KI, error) + mul(TRACK_PER_S, limited - wanted);
  if (!seen->enabled)
    slope -= mul(LEAK_PER_S, integral);
  integral_q32 = clamp(integral_q32 + shift(slope * dt_q30, 14), -INTEGRAL_Q32, INTEGRAL_Q32);
  return (float)-limited / ONE;
}
