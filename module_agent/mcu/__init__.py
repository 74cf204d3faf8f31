"""Build Cortex-M firmware and run it as a joint board in the Unicorn emulator.

    image = load_image(cached_firmware("cortex-m4f", buffer_sizes(config)), "cortex-m4f")
    board = EmulatedBoard(assemble(config, run_id, incarnation), image)

Importing these modules loads neither unicorn nor pyelftools; calling them does.
"""
