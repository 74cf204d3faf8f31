"""The outcome of one election for every pattern of lost frames and every order of urgencies."""
