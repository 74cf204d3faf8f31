#include "disturbances.h"

static contact_t next_contact(const disturbances_t *all, wrench_t *wrench, bool portable) {
  const stimulus_t *stimulus = stimulus_in(all->waveforms, wrench->waveform);
  const contact_t *c = &wrench->unscaled;
  double ticks = (double)wrench->elapsed_ticks++, end_s = stimulus->duration_s,
         tick_s = all->tick_s;
  double scale = stimulus_at(stimulus, (ticks + 0.5) * tick_s, portable).value;
  wrench->finished =
      (ticks + 1.0) * tick_s >= end_s && stimulus_at(stimulus, end_s, portable).value == 0.0;
  return (contact_t){c->segment, c->at_m, scale * c->forward_n, scale * c->up_n,
                     scale * c->moment_nm};
}

void disturbances_next_loads(disturbances_t *disturbances, const linkage_t *chain, loads_t *loads) {
  for (int i = 0; i < chain->size; i++)
    loads->forces_n[i] = loads->left_forces_n[i] = 0.0;
  for (int i = 0; i < disturbances->push_count; i++) {
    push_t *push = &disturbances->pushes[i];
    if (push->remaining_ticks > 0) {
      loads->forces_n[push->segment] += push->force_n;
      loads->left_forces_n[push->segment] += push->left_n;
      push->remaining_ticks--;
    }
  }
  loads->contact_count = 0;
  for (int i = 0; i < disturbances->wrench_count; i++) {
    wrench_t *wrench = &disturbances->wrenches[i];
    if (!wrench->finished)
      loads->contacts[loads->contact_count++] = next_contact(disturbances, wrench, chain->portable);
  }
  loads->acting = loads->contact_count > 0;
  for (int i = 0; i < chain->size; i++)
    loads->acting |= loads->forces_n[i] != 0.0 || loads->left_forces_n[i] != 0.0;
}

pair_t loads_total_n(const loads_t *loads, int size) {
  pair_t total = {ordered_sum(size, loads->forces_n), 0.0};
  for (int i = 0; i < loads->contact_count; i++) {
    total.x += loads->contacts[i].forward_n;
    total.y += loads->contacts[i].up_n;
  }
  return total;
}

/* Add the joint torques of a contact, in the chain's current pose. */
static void add_contact(const contact_t *c, const linkage_t *chain, double *torques) {
  double torque_nm = c->moment_nm;
  int64_t next = c->segment;
  for (int i = chain->size - 1; i >= 0; i--) {
    const segment_t *s = &chain->segments[i];
    if (i != next) {
      torques[i] += 0.0; /* Python adds a whole vector, which turns -0.0 into 0.0. */
      continue;
    }
    double lever_m = i == c->segment ? c->at_m : s->length_m;
    torque_nm += lever_m * (c->forward_n * s->cosine - c->up_n * s->sine);
    torques[i] += torque_nm;
    next = s->parent;
  }
}

void loads_torques(const loads_t *loads, linkage_t *chain, const double *q, double *torques) {
  if (!loads->acting) {
    for (int i = 0; i < chain->size; i++)
      torques[i] = 0.0;
    return;
  }
  linkage_push_torques(chain, q, loads->forces_n, torques);
  for (int i = 0; i < loads->contact_count; i++)
    add_contact(&loads->contacts[i], chain, torques);
}

/* The change of a segment's orientation, and of its sine and cosine. */
typedef struct {
  double turn, swing, rise;
} change_t;

static double push_work_j(const linkage_t *chain, const change_t *changes, const double *forces) {
  double work_j = 0.0, ends_m[chain->size];
  for (int i = 0; i < chain->size; i++) {
    const segment_t *s = &chain->segments[i];
    double joint_m = s->parent == GROUND ? 0.0 : ends_m[s->parent];
    work_j += forces[i] * (joint_m + s->com_m * changes[i].swing);
    if (s->com_forward_m != 0.0)
      work_j += forces[i] * s->com_forward_m * changes[i].rise;
    ends_m[i] = joint_m + s->length_m * changes[i].swing;
  }
  return work_j;
}

static double contact_work_j(const contact_t *c, const linkage_t *chain, const change_t *changes) {
  int path[chain->size];
  double work_j = 0.0;
  for (int k = linkage_path_to_ground(chain, (int)c->segment, path) - 1; k >= 0; k--) {
    double lever_m = k == 0 ? c->at_m : chain->segments[path[k]].length_m;
    work_j += lever_m * (c->forward_n * changes[path[k]].swing + c->up_n * changes[path[k]].rise);
  }
  return work_j + c->moment_nm * changes[c->segment].turn;
}

double loads_work_j(const loads_t *loads, linkage_t *chain, const double *q_before,
                    const double *q_after) {
  change_t changes[chain->size];
  const segment_t *s = linkage_pose(chain, q_before);
  for (int i = 0; i < chain->size; i++)
    changes[i] = (change_t){s[i].theta, s[i].sine, s[i].cosine};
  linkage_pose(chain, q_after);
  for (int i = 0; i < chain->size; i++)
    changes[i] = (change_t){s[i].theta - changes[i].turn, s[i].sine - changes[i].swing,
                            s[i].cosine - changes[i].rise};
  double work_j = push_work_j(chain, changes, loads->forces_n);
  for (int i = 0; i < loads->contact_count; i++)
    work_j += contact_work_j(&loads->contacts[i], chain, changes);
  return work_j;
}
