"""The parts of `tidings.gunicorn`.

No hook of gunicorn runs between a signal and the end of the workers, and a reload forgets the hooks that were added. So
these modules wrap some of its methods. `tests/test_gunicorn.py` and the system test `rollouts` guard each of them.
"""
