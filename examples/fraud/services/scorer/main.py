"""Starts the service. Keep its code in modules whose names no other service uses, as pytest and mypy require."""

from scorer_service import main

if __name__ == "__main__":
    main()
