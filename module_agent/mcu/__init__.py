"""Build Cortex-M firmware and run it as a joint board in the Unicorn emulator.

    image = load_image(cached_firmware("cortex-m4f", buffer_sizes(config)), "cortex-m4f")
    board = EmulatedBoard(assemble(config, run_id, incarnation), image)

Importing these modules loads neither unicorn nor pyelftools; calling them does.

The emulator (`c`) has a hook per instruction, not per block. Interrupt times are then exact and
independent of Unicorn's blocks and of a debugger, and the faults that Unicorn omits can be checked.
GDB halts a chip by blocking inside that hook, while lockstep waits.

Exceptions are modelled on Unicorn. QEMU is only the test oracle, because it needs a process per
chip and a round trip per tick.
"""
