/* The registers of the emulated chip. They replace its sensor, motor, CAN and UART drivers. */
#ifndef DECMESH_CHIP_H
#define DECMESH_CHIP_H

#include "decmesh.h"

#ifdef __cplusplus
/* The vector table finds a handler only under its C name. */
extern "C" {
void NMI_Handler(void), HardFault_Handler(void), MemManage_Handler(void), BusFault_Handler(void);
void UsageFault_Handler(void), SVC_Handler(void), PendSV_Handler(void), SysTick_Handler(void);
void Tick_IRQHandler(void), CAN_IRQHandler(void);
}
#endif

/* Both interrupts are pulses at the first cycle of a tick; that of CAN only if frames wait. */
enum { DECMESH_TICK_IRQ, DECMESH_CAN_IRQ };

typedef struct {
  uint32_t uart;                 /* Write: a character for the board's log. */
  uint32_t clock_hz;             /* Read: the core clock. */
  uint32_t start;                /* Write: ends the boot. The first tick begins. */
  uint32_t can_waiting;          /* Read: the number of frames in the receive FIFO. */
  decmesh_frame *can_receive;    /* Write: moves the oldest frame to this address in RAM. */
  const decmesh_frame *can_send; /* Write: queues the frame at this address, in this cycle. */
  uint32_t can_free;             /* Read: the number of frames that this tick can still send. */
} decmesh_device;

/* The first fields of decmesh_outputs. They are read at the end of each tick. */
typedef struct {
  float torque_nm;
  int32_t enabled;
  float urgency;
  int32_t leader;
  float controlled_rad;
} decmesh_status;

#define DECMESH_DEVICE ((volatile decmesh_device *)0x4F000000)
#define DECMESH_STATUS ((volatile decmesh_status *)0x4F000040)
#define DECMESH_CONFIG ((const decmesh_config *)0x4F001000)
#define DECMESH_READINGS ((const volatile decmesh_readings *)0x4F001400)

/* The CAN controller accesses memory by itself, so accesses must not move across it. */
#define DECMESH_BARRIER() __asm__ volatile("" ::: "memory")

static inline void decmesh_can_receive(decmesh_frame *frame) {
  DECMESH_BARRIER();
  DECMESH_DEVICE->can_receive = frame;
  DECMESH_BARRIER();
}

static inline void decmesh_can_send(const decmesh_frame *frame) {
  DECMESH_BARRIER();
  DECMESH_DEVICE->can_send = frame;
  DECMESH_BARRIER();
}

/* Sends the frames of a step and writes its status. */
static inline void decmesh_write_outputs(const decmesh_outputs *out) {
  /* The controller drops the frames beyond the limit, with a note in the log. */
  for (uint32_t i = 0; i < out->frame_count; i++)
    decmesh_can_send(&out->frames[i % DECMESH_SENT_MAX]);
  DECMESH_STATUS->torque_nm = out->torque_nm;
  DECMESH_STATUS->enabled = out->enabled;
  DECMESH_STATUS->urgency = out->urgency;
  DECMESH_STATUS->leader = out->leader;
  DECMESH_STATUS->controlled_rad = out->controlled_rad;
}

#endif
