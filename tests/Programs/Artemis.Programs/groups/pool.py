"""A pool of workers, a counter in shared memory, and children of every kind: round after round, as rounds.sh."""
import multiprocessing
import os
import subprocess

calls = multiprocessing.Value("q", 0)


def square(number: int) -> int:
    with calls.get_lock():
        calls.value += 1
    return number * number


def main() -> None:
    with multiprocessing.get_context("fork").Pool(3) as pool:
        rounds = 0
        while not os.path.exists("go"):
            rounds += 1
            assert pool.map(square, range(100), 1) == [n * n for n in range(100)]
            assert calls.value == 100 * rounds
            assert subprocess.check_output(["/bin/cat"], input=b"through", env={}) == b"through"
            assert os.system("exit 3") == 3 << 8
            assert os.waitpid(os.posix_spawn("/bin/false", ["false"], {}), 0)[1] == 1 << 8
            append = [(os.POSIX_SPAWN_OPEN, 1, "lines", os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)]
            os.waitpid(os.posix_spawnp("echo", ["echo"], os.environ, file_actions=append), 0)
            assert os.path.getsize("lines") == rounds
            print(rounds, flush=True)


main()
