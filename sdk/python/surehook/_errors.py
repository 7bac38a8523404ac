from dataclasses import dataclass
from dataclasses import field as attribute
from typing import Any

from ._types import Receipt


@dataclass(eq=False)
class SurehookError(Exception):
    """A call failed. Match it by `code`, which is one of the API's, `connection_failed` or `unexpected_response`."""

    code: str
    message: str
    field: str | None = None
    """The first invalid field."""
    event_id: str | None = None
    """Publishing again with this ID cannot create a second event."""
    status: int | None = None
    request_id: str | None = None
    details: dict[str, Any] = attribute(default_factory=dict)

    def __post_init__(self) -> None:
        # Task queues pickle exceptions, which calls the constructor with these arguments.
        super().__init__(self.code, self.message)

    def __str__(self) -> str:
        event = f" (event {self.event_id})" if self.event_id else ""
        return f"{self.code}: {self.message}{event}"


@dataclass(eq=False)
class BatchError(SurehookError):
    """At least one event of a batch failed. The inherited attributes describe the first."""

    results: list[Receipt | SurehookError] = attribute(default_factory=list, repr=False)
    """One result for each event, in the batch's order."""


def invalid(field: str, rule: str, code: str = "invalid_request") -> SurehookError:
    return SurehookError(code, f"{field}: {rule}", field)


def from_problem(problem: dict[str, Any]) -> SurehookError:
    """Converts an error response, or the error of one event in a batch."""
    errors = problem.get("errors")
    return SurehookError(
        problem["code"],
        problem.get("detail") or problem.get("message", ""),
        field=errors[0]["path"] if errors else None,
        status=problem.get("status"),
        request_id=problem.get("request_id"),
        details=problem.get("details", {}),
    )
