<?php

declare(strict_types=1);

namespace Ccr\Laravel;

use Ccr\Ccr;
use Ccr\Scope;
use Illuminate\Database\DatabaseTransactionsManager;

/**
 * Laravel's COMMIT only releases a savepoint. Its callbacks wait for the real outcome.
 *
 * @internal
 */
final class TransactionsManager extends DatabaseTransactionsManager
{
    public function addCallback($callback): void
    {
        parent::addCallback(function () use ($callback): void {
            if (Scope::current() && !Jobs::writesToJoinedTable($callback)) {
                Ccr::afterCommit($callback);
            } else {
                $callback();
            }
        });
    }

    /** Laravel 12 frees the lock of a unique job with such a callback. Laravel 10 has none. */
    public function addCallbackForRollback($callback): void
    {
        parent::addCallbackForRollback($callback);
        parent::addCallback(fn () => Ccr::afterRollback($callback));
    }
}
