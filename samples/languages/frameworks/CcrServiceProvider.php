<?php

// Ccr for Laravel. Copy this file into app/Providers, and add the class to the application's providers.

declare(strict_types=1);

namespace App\Providers;

use Closure;
use Illuminate\Contracts\Http\Kernel;
use Illuminate\Database\Connectors\ConnectionFactory;
use Illuminate\Database\Connectors\ConnectorInterface;
use Illuminate\Database\DatabaseTransactionsManager;
use Illuminate\Http\Client\Factory;
use Illuminate\Http\Client\PendingRequest;
use Illuminate\Http\Request;
use Illuminate\Support\Facades\DB;
use Illuminate\Support\Facades\Log;
use Illuminate\Support\ServiceProvider;
use LogicException;
use PDO;
use PDOException;
use Psr\Http\Message\RequestInterface;
use RuntimeException;
use Symfony\Component\HttpFoundation\Response;
use Throwable;

final class CcrServiceProvider extends ServiceProvider
{
    public function register(): void
    {
        $this->app->singleton('db.factory', fn ($app) => new class ($app) extends ConnectionFactory {
            public function createConnector(array $config): ConnectorInterface
            {
                return new CcrConnector(parent::createConnector($config));
            }
        });
        $this->app->singleton('db.transactions', fn () => new class extends DatabaseTransactionsManager {
            public function addCallback($callback): void
            {
                parent::addCallback(fn () => Ccr::afterCommit($callback));
            }
        });
        $this->app->singleton(Factory::class, fn ($app) => new class ($app['events']) extends Factory {
            protected function newPendingRequest(): PendingRequest
            {
                return parent::newPendingRequest()->withMiddleware(Closure::fromCallable([Ccr::class, 'call']));
            }
        });
    }

    public function boot(): void
    {
        $this->app->make(Kernel::class)->prependMiddleware(Ccr::class);
    }
}

/** The state is "failed", or "unknown" if the transaction may have committed. getPrevious() is what the work threw. */
final class CcrException extends RuntimeException
{
    public string $state;

    public function __construct(public array $outcome, ?Throwable $cause = null)
    {
        parent::__construct($outcome['error'], 0, $cause);
        $this->state = $outcome['state'];
    }
}

final class Ccr
{
    private const HEADER = 'ccr-transaction';
    private const FAILED = ['state' => 'failed', 'error' => 'No connection to the sidecar. The work did not commit.'];
    private const UNKNOWN = ['state' => 'unknown', 'error' => 'The sidecar is lost. The work may have committed.'];

    /** The sidecar rejects this token, so work that comes too late fails. */
    private const ENDED = 'ended';

    private static ?string $token = null;
    private static bool $isRequest = false;
    private static ?CcrSidecar $watcher = null;

    /** @var list<callable> */
    private static array $hooks = [];

    /** The current transaction's token. */
    public static function token(): ?string
    {
        return self::$token;
    }

    /** Runs the work in a transaction, again after a conflict. Inside a transaction, it is a part of that one. */
    public static function run(callable $work, array $options = []): mixed
    {
        if (self::$token !== null) {
            return $work();
        }
        if (collect(DB::getConnections())->contains(fn ($connection) => $connection->transactionLevel() > 0)) {
            throw new LogicException('Ccr::run cannot begin inside DB::transaction.');
        }
        $sidecar = new CcrSidecar($options);
        for ($reply = $sidecar->read(self::FAILED), $cause = null; $reply['state'] === 'open';) {
            [$id, $cause, self::$isRequest] = [$reply['id'], null, false];
            try {
                self::enter($reply['token']);
                $result = $work();
            } catch (Throwable $cause) {
                // The sidecar decides whether the work runs again.
            }
            self::enter(null);
            $mayCommit = $sidecar->say($cause ? 'rollback' : 'commit') && !$cause;
            $reply = $sidecar->read(($mayCommit ? self::UNKNOWN : self::FAILED) + ['id' => $id]);
            self::settle($reply['state'], $id);
        }
        return $reply['state'] === 'committed' ? $result : throw new CcrException($reply, $cause);
    }

    /** Runs the hook after the real commit, or at once outside a transaction. */
    public static function afterCommit(callable $hook): void
    {
        if (self::$token === null) {
            $hook();
            return;
        }
        if (self::$isRequest && self::$watcher === null) {
            $sidecar = new CcrSidecar(['watch' => self::$token]);
            $reply = $sidecar->read(self::FAILED);
            self::$watcher = $reply['state'] === 'watching' ? $sidecar : throw new CcrException($reply);
        }
        self::$hooks[] = $hook;
    }

    public function handle(Request $request, Closure $next): Response
    {
        $token = $request->header(self::HEADER);
        if ($token !== null && !preg_match('/\A[\w-]+\z/', $token)) {
            return new Response('The header ' . self::HEADER . ' is not a token.', 400);
        }
        [self::$isRequest, self::$watcher, self::$hooks] = [true, null, []];
        self::enter($token);
        $response = $next($request);
        if ($token !== null) {
            $response->headers->set(self::HEADER, 'joined');
        }
        if (self::$watcher !== null && is_string($content = $response->getContent())) {
            // The response must end while this process waits for the outcome, also without PHP-FPM.
            $response->headers->add(['Content-Length' => (string) strlen($content), 'Connection' => 'close']);
        }
        return $response;
    }

    public function terminate(Request $request): void
    {
        if (self::$token === null) {
            return;
        }
        self::enter(null);
        [$sidecar, self::$watcher] = [self::$watcher, null];
        if ($sidecar !== null) {
            ignore_user_abort(true);
            flush();
            self::settle($sidecar->read(self::UNKNOWN)['state'], $request->header(self::HEADER . '-id'));
        }
        self::enter(self::ENDED);
    }

    /** A middleware of Guzzle. It sees each request, also that of a redirect. */
    public static function call(callable $next): Closure
    {
        return function (RequestInterface $request, array $options) use ($next) {
            $calls = parse_url(getenv('CCR_CALLS') ?: 'http://127.0.0.1:3500');
            return [$request->getUri()->getHost(), $request->getUri()->getPort()] === [$calls['host'], $calls['port']]
                ? $next($request->withHeader(self::HEADER, self::$token ?? 'none'), ['proxy' => ''] + $options)
                : $next($request, $options);
        };
    }

    /** Moves the open connections. If that fails, the next use connects again, and CcrConnector reports the error. */
    private static function enter(?string $token): void
    {
        if ($token === self::$token) {
            return;
        }
        self::$token = $token;
        foreach (DB::getConnections() as $connection) {
            try {
                foreach ([$connection->getRawPdo(), $connection->getRawReadPdo()] as $pdo) {
                    $pdo instanceof PDO && $pdo->exec("SET ccr_transaction = '$token'");
                }
            } catch (PDOException) {
                $connection->disconnect();
            }
        }
    }

    private static function settle(string $state, ?string $id): void
    {
        [$hooks, self::$hooks] = [self::$hooks, []];
        if ($state === 'unknown') {
            Log::error("The outcome of transaction $id is unknown. Its hooks do not run.");
        }
        foreach ($state === 'committed' ? $hooks : [] as $hook) {
            try {
                $hook();
            } catch (Throwable $error) {
                Log::error("A hook of transaction $id has failed.", ['exception' => $error]);
            }
        }
    }
}

final class CcrConnector implements ConnectorInterface
{
    public function __construct(private ConnectorInterface $inner)
    {
    }

    public function connect(array $config): PDO
    {
        // A persistent connection would take its transaction into the next request.
        $config['options'][PDO::ATTR_PERSISTENT] = false;
        $pdo = $this->inner->connect($config);
        if ($token = Ccr::token()) {
            $pdo->exec("SET ccr_transaction = '$token'");
        }
        return $pdo;
    }
}

/** A connection to the control socket. PHP closes it with this object. */
final class CcrSidecar
{
    /** @var resource|false */
    private $socket;

    public function __construct(array $first)
    {
        $this->socket = @stream_socket_client('unix://' . (getenv('CCR_SOCKET') ?: 'ccr.sock'));
        $this->socket && stream_set_timeout($this->socket, -1);
        $this->say(json_encode(['version' => 1] + $first));
    }

    public function say(string $line): bool
    {
        return $this->socket && @fwrite($this->socket, "$line\n");
    }

    public function read(array $ifLost): array
    {
        return ($this->socket ? json_decode((string) @fgets($this->socket), true) : null) ?? $ifLost;
    }
}
