package ccr;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.springframework.core.Ordered;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionSynchronizationUtils;

/** Takes the hooks out of one transaction of Spring, whose commit is not final, and gives them to the scope. */
final class SpringHooks extends Synchronization implements Ordered {
    /** These release the transaction's connection or session, which cannot wait. */
    private static final Pattern STAYS = Pattern.compile("org\\.(springframework\\.(jdbc|orm)|mybatis)\\..*");

    private final Scope scope;
    private final boolean writes;
    private final List<TransactionSynchronization> hooks = new ArrayList<>();
    private boolean completes;

    private SpringHooks(Scope scope, boolean writes) {
        this.scope = scope;
        this.writes = writes;
    }

    static boolean isInTransaction() {
        return TransactionSynchronizationManager.isActualTransactionActive();
    }

    /** Takes and returns the result of any method of a transaction manager. */
    static Object holdIfBegun(Object result) {
        if (Scope.current() != null && result instanceof DefaultTransactionStatus status
                && status.isNewSynchronization()) {
            TransactionSynchronizationManager.registerSynchronization(
                new SpringHooks(Scope.current(), !status.isReadOnly()));
        }
        return result;
    }

    /** JPA flushes inside the commit, after beforeCompletion, and an entity's listener may add a hook then. */
    static void takeLateHooks() {
        if (TransactionSynchronizationManager.isSynchronizationActive()) {
            for (TransactionSynchronization one : TransactionSynchronizationManager.getSynchronizations()) {
                if (one instanceof SpringHooks holder && holder.completes) {
                    holder.take();
                }
            }
        }
    }

    /** Returns false if the thread has no transaction of Spring. */
    static boolean addToTransaction(Runnable hook) {
        if (!TransactionSynchronizationManager.isSynchronizationActive()) {
            return false;
        }
        TransactionSynchronizationManager.registerSynchronization(new Synchronization() {
            @Override
            public void afterCompletion(int status) {
                if (status == STATUS_COMMITTED) {
                    hook.run();
                }
            }
        });
        return true;
    }

    @Override
    public int getOrder() {
        return HIGHEST_PRECEDENCE;
    }

    @Override
    public void beforeCompletion() {
        completes = true;
        take();
    }

    @Override
    public void afterCommit() {
        take();
        if (writes && Jpa.isUsed()) {
            scope.distrustCaches();
        }
        for (TransactionSynchronization hook : hooks) {
            scope.hold(outcome -> {
                if (outcome == Outcome.COMMITTED) {
                    hook.afterCommit();
                }
            });
        }
        for (TransactionSynchronization hook : hooks) {
            scope.hold(outcome ->
                hook.afterCompletion(outcome == Outcome.COMMITTED ? STATUS_COMMITTED : STATUS_ROLLED_BACK));
        }
    }

    @Override
    public void afterCompletion(int status) {
        if (status != STATUS_COMMITTED) {
            TransactionSynchronizationUtils.invokeAfterCompletion(hooks, status);
        }
    }

    private void take() {
        List<TransactionSynchronization> all = TransactionSynchronizationManager.getSynchronizations();
        TransactionSynchronizationManager.clearSynchronization();
        TransactionSynchronizationManager.initSynchronization();
        for (TransactionSynchronization one : all) {
            if (one == this || STAYS.matcher(one.getClass().getName()).matches()) {
                TransactionSynchronizationManager.registerSynchronization(one);
            } else {
                hooks.add(one);
            }
        }
    }
}
