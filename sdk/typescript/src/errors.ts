import type { Receipt } from "./types.js";

type Facts = Partial<Pick<SurehookError, "field" | "eventId" | "status" | "requestId" | "details">> & { cause?: unknown };

/** A call failed. Match it by `code`, which is one of the API's, `connection_failed` or `unexpected_response`. */
export class SurehookError extends Error {
  override name = "SurehookError";
  readonly code: string;
  /** The first invalid field. */
  readonly field: string | undefined;
  /** Publishing again with this ID cannot create a second event. */
  readonly eventId: string | undefined;
  readonly status: number | undefined;
  readonly requestId: string | undefined;
  readonly details: Record<string, unknown>;

  constructor(code: string, message: string, facts: Facts = {}) {
    super(message, facts.cause === undefined ? {} : { cause: facts.cause });
    this.code = code;
    this.field = facts.field;
    this.eventId = facts.eventId;
    this.status = facts.status;
    this.requestId = facts.requestId;
    this.details = facts.details ?? {};
  }
}

/** At least one event of a batch failed. The inherited properties describe the first. */
export class BatchError extends SurehookError {
  override name = "BatchError";
  /** One result for each event, in the batch's order. */
  readonly results: (Receipt | SurehookError)[];

  constructor(results: (Receipt | SurehookError)[]) {
    const errors = results.filter((result) => result instanceof SurehookError);
    const [first] = errors;
    if (!first) throw new TypeError("a BatchError needs a failed result");
    super(first.code, `${errors.length} of ${results.length} events failed; the first: ${first.message}`, first);
    this.results = results;
  }
}

/** An error response, or the error of one event in a batch. */
export interface Problem {
  code: string;
  detail?: string;
  message?: string;
  errors?: { path: string }[];
  request_id?: string;
  details?: Record<string, unknown>;
}

export function fromProblem(problem: Problem, status?: number): SurehookError {
  return new SurehookError(problem.code, problem.detail ?? problem.message ?? problem.code, {
    status,
    field: problem.errors?.[0]?.path,
    requestId: problem.request_id,
    details: problem.details,
  });
}

export function invalid(field: string, rule: string, code = "invalid_request"): SurehookError {
  return new SurehookError(code, `${field}: ${rule}`, { field });
}

/** Returns a copy of a SurehookError that names its event, and rethrows any other error. */
export function forEvent(error: unknown, eventId: string): SurehookError {
  if (!(error instanceof SurehookError)) throw error;
  return new SurehookError(error.code, `${error.message} (event ${eventId})`, { ...error, cause: error.cause, eventId });
}
