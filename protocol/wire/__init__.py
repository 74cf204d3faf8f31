"""The wire protocol: frame encoding, Zenoh keys and network topology."""
