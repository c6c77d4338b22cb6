<?php

declare(strict_types=1);

namespace Ccr;

use Ccr\Laravel\Connections;
use Illuminate\Support\Facades\Log;
use Throwable;

/**
 * One attempt of a caller, or one request to a service.
 *
 * @internal
 */
final class Scope
{
    /** @var list<callable(Outcome): mixed> */
    public static array $endedHooks = [];

    private static ?self $current = null;

    /** @var array<string, list<callable>> */
    private array $hooks = [];
    private bool $isFinished = false;
    private ?Outcome $outcome = null;

    /** @param ?Sidecar $watcher The connection that brings a request's outcome. */
    public function __construct(
        public readonly string $token,
        private readonly ?string $id,
        private readonly ?Sidecar $watcher = null,
    ) {
    }

    public static function current(): ?self
    {
        return self::$current;
    }

    /** Makes all later work a part of this scope, or ordinary work. */
    public static function enter(?self $scope): void
    {
        if ($scope !== self::$current) {
            self::$current = $scope;
            Connections::move($scope?->token);
        }
    }

    /** Returns the token for new work. After the response, it waits for the outcome, and is null after a commit. */
    public function awaitToken(): ?string
    {
        if (!$this->isFinished) {
            return $this->token;
        }
        $outcome = $this->await();
        return $outcome === Outcome::Committed ? null : throw new TransactionException([
            'state' => $outcome->value,
            'id' => $this->id,
            'error' => "This work began after the response, and transaction $this->id is not known to have committed.",
        ]);
    }

    public function on(Outcome $outcome, callable $hook): void
    {
        if (!$this->isFinished) {
            $this->hooks[$outcome->value][] = $hook;
        } elseif ($this->await() === $outcome) {
            $this->callEach([$hook]);
        }
    }

    public function isRequest(): bool
    {
        return $this->watcher !== null;
    }

    public function hasHooks(): bool
    {
        return $this->hooks !== [] || self::$endedHooks !== [];
    }

    /** Ends a request after its response. Without hooks the worker goes on, and only late work waits. */
    public function finish(): void
    {
        $this->isFinished = true;
        if ($this->hasHooks()) {
            $this->await();
        }
    }

    /** Takes the outcome, and runs the hooks for it. */
    public function settle(Outcome $outcome): void
    {
        $this->outcome = $outcome;
        if ($outcome === Outcome::Unknown) {
            Log::error("The outcome of transaction $this->id is unknown. Its hooks do not run.");
        }
        $own = $this->hooks[$outcome->value] ?? [];
        $this->hooks = [];

        // The application's caches are cleared first, so that the other hooks do not read from them.
        $this->callEach([...array_map(fn ($hook) => fn () => $hook($outcome), self::$endedHooks), ...$own]);
    }

    private function await(): Outcome
    {
        if ($this->outcome === null) {
            self::endResponse();
            self::enter(null);
            $this->settle(Outcome::from($this->watcher->read(Sidecar::UNKNOWN)['state']));

            // With this scope's token, the sidecar refuses the late work of a transaction that has not committed.
            self::enter($this->outcome === Outcome::Committed ? null : $this);
        }
        return $this->outcome;
    }

    /** The caller cannot commit before it has the whole response. */
    private static function endResponse(): void
    {
        ignore_user_abort(true);
        if (function_exists('fastcgi_finish_request')) {
            fastcgi_finish_request();
        }
        flush();
    }

    /** @param list<callable> $hooks */
    private function callEach(array $hooks): void
    {
        $outer = self::$current;
        self::enter(null);
        foreach ($hooks as $hook) {
            try {
                $hook();
            } catch (Throwable $error) {
                Log::error("A hook of transaction $this->id has failed.", ['exception' => $error]);
            }
        }
        self::enter($outer);
    }
}
