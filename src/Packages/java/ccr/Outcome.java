package ccr;

/** How a transaction has ended. */
public enum Outcome {
    COMMITTED,

    /** Nothing was committed. */
    FAILED,

    /** The transaction may have committed, so do not repeat it blindly. */
    UNKNOWN,
}
