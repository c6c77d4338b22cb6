package ccr;

/** A transaction has failed, or its outcome is unknown. The cause is what the work has thrown, if anything. */
public final class TransactionError extends RuntimeException {
    private static final long serialVersionUID = 1;

    /** FAILED or UNKNOWN. */
    public final Outcome state;

    /** The SQLSTATE, if a database's error is the reason. */
    public final String code;

    /** The transaction's ID, if it has begun. */
    public final String id;

    TransactionError(Reply reply, Throwable cause) {
        super(reply.error(), cause);
        state = reply.outcome();
        code = reply.code();
        id = reply.id();
    }
}
