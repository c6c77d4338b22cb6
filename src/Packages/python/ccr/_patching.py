"""Changes libraries as they load, so that the order of a program's imports does not matter."""
import functools
import importlib.abc
import importlib.machinery
import importlib.util
import inspect
import sys
from collections.abc import Callable, Mapping, Sequence
from types import ModuleType
from typing import Any

Patch = Callable[[Any], None]


def require(owner: Any, *names: str) -> None:
    """Stops the start if a library lacks a member. Without it, work could commit outside its transaction."""
    for name in names:
        if not hasattr(owner, name):
            where = owner.__name__ if isinstance(owner, ModuleType) else f"{owner.__module__}.{owner.__name__}"
            raise RuntimeError(f"Ccr cannot join this version of {where}, which lacks {name}. Upgrade ccr-client, or "
                               "use a version of the library that Ccr's manual names.")


def wraps(owner: Any, *names: str) -> Callable[[Callable[..., Any]], None]:
    """Replaces each method by the decorated function, which gets the original as its first argument."""
    require(owner, *names)

    def replace(wrapper: Callable[..., Any]) -> None:
        for name in names:
            setattr(owner, name, around(getattr(owner, name), wrapper))

    return replace


def around(original: Callable[..., Any], wrapper: Callable[..., Any]) -> Callable[..., Any]:
    async def acall(*args: Any, **named: Any) -> Any:
        return await wrapper(original, *args, **named)

    def call(*args: Any, **named: Any) -> Any:
        return wrapper(original, *args, **named)

    return functools.wraps(original)(acall if inspect.iscoroutinefunction(wrapper) else call)


def when_imported(patches: Mapping[str, Patch]) -> None:
    """Calls each patch with its module: now if that is loaded, and otherwise at the end of its import."""
    loaded = [name for name in patches if sys.modules.get(name)]
    sys.meta_path.insert(0, _Finder(patches))
    for name in loaded:
        patches[name](sys.modules[name])


class _Finder(importlib.abc.MetaPathFinder):
    def __init__(self, patches: Mapping[str, Patch]) -> None:
        self._patches = patches
        self._searched: set[str] = set()  # Another library's finder may ask all finders again.

    def find_spec(self, name: str, path: Sequence[str] | None,
                  target: ModuleType | None = None) -> importlib.machinery.ModuleSpec | None:
        if name not in self._patches or name in self._searched:
            return None
        self._searched.add(name)
        try:
            spec = importlib.util.find_spec(name) if name not in sys.modules else None
        finally:
            self._searched.remove(name)
        if spec and spec.loader:
            spec.loader = _Loader(spec.loader, self._patches[name])
        return spec


class _Loader(importlib.abc.Loader):
    def __init__(self, loader: importlib.abc.Loader, patch: Patch) -> None:
        self._loader, self._patch = loader, patch

    def create_module(self, spec: importlib.machinery.ModuleSpec) -> ModuleType | None:
        return self._loader.create_module(spec)

    def exec_module(self, module: ModuleType) -> None:
        assert module.__spec__
        vars(module)["__loader__"] = module.__spec__.loader = self._loader
        self._loader.exec_module(module)
        self._patch(module)
