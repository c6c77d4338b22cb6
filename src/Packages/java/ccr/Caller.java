package ccr;

import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;

/** The attempts of Ccr.run. */
final class Caller {
    private Caller() {
    }

    static <T> T run(RunOptions options, Ccr.Work<T, ?> work) {
        Drivers.check();
        if (Libraries.SPRING_TRANSACTIONS && SpringHooks.isInTransaction()) {
            throw new IllegalStateException(
                "Ccr.run cannot begin inside a transaction of Spring. Put that transaction inside the work.");
        }
        try (ControlConnection sidecar = new ControlConnection()) {
            T result = null;
            Throwable cause = null;
            Reply reply = sidecar.begin(options.fields);
            while (reply.state().equals("open")) {
                Scope scope = Scope.enter(reply.token(), reply.id(), false);
                cause = null;
                try {
                    result = finished(work.run());
                } catch (Exception | Error error) {
                    cause = error;
                } finally {
                    scope.exit();
                }
                reply = cause == null ? sidecar.commit() : sidecar.rollback();
                if (Libraries.SPRING_TRANSACTIONS && reply.outcome() != Outcome.COMMITTED) {
                    Jpa.clearBoundEntityManagers();
                }
                scope.settle(reply.outcome());
                if (cause instanceof Error error) {
                    throw error;
                }
            }
            if (reply.outcome() != Outcome.COMMITTED) {
                throw new TransactionError(reply, cause);
            }
            return result;
        }
    }

    static <T> T finished(T result) {
        if (result instanceof Future || result instanceof CompletionStage || result instanceof Flow.Publisher
                || Libraries.isA(result, "org.reactivestreams.Publisher")) {
            throw new IllegalArgumentException("The work has returned a " + result.getClass().getName()
                + ", which would run outside the transaction. Do the work on the thread of Ccr.run.");
        }
        return result;
    }
}
