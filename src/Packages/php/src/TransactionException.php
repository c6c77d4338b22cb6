<?php

declare(strict_types=1);

namespace Ccr;

use RuntimeException;
use Throwable;

/** The transaction has not committed, or nobody knows. getPrevious() is what the work threw. */
final class TransactionException extends RuntimeException
{
    public readonly Outcome $state;
    public readonly ?string $id;

    /** The SQLSTATE, if a database's error is the cause. */
    public readonly ?string $sqlState;

    /** @param array{state: string, error: string, id?: ?string, code?: string} $reply */
    public function __construct(array $reply, ?Throwable $cause = null)
    {
        parent::__construct($reply['error'], 0, $cause);
        $this->state = Outcome::from($reply['state']);
        $this->id = $reply['id'] ?? null;
        $this->sqlState = $reply['code'] ?? null;
    }
}
