package ccr;

import org.springframework.transaction.support.TransactionSynchronization;

/** Empty callbacks. Spring 4 has no default methods, and later versions deprecate its adapter. */
abstract class Synchronization implements TransactionSynchronization {
    @Override
    public void suspend() {
    }

    @Override
    public void resume() {
    }

    @Override
    public void flush() {
    }

    @Override
    public void beforeCommit(boolean readOnly) {
    }

    @Override
    public void beforeCompletion() {
    }

    @Override
    public void afterCommit() {
    }
}
