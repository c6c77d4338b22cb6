<?php

// The application of FrameworkTest, in Laravel.

use Ccr\{Ccr, Messages, TransactionException};
use Illuminate\Contracts;
use Illuminate\Database\Eloquent\Model;
use Illuminate\Foundation;
use Illuminate\Http\Request;
use Illuminate\Support\Facades\{DB, Facade, Http, Queue, Route};

require 'Illuminate/autoload.php';
require 'GuzzleHttp/autoload.php';

// ReleasedLaravelTests has the file of release 0.7.0 instead of the package.
define('IS_RELEASED', file_exists('CcrServiceProvider.php'));
require IS_RELEASED ? 'CcrServiceProvider.php' : 'vendor/autoload.php';
if (IS_RELEASED) {
    class_alias(App\Providers\Ccr::class, Ccr::class);
}

class Entry extends Model
{
    public $timestamps = false, $incrementing = false;
    protected $table = 'ledger', $guarded = [];
}

class Receipt implements Contracts\Queue\ShouldQueue
{
    use Illuminate\Bus\Queueable, Foundation\Bus\Dispatchable;

    public function __construct(public string $id)
    {
    }
}

class UniqueReceipt extends Receipt implements Contracts\Queue\ShouldBeUnique
{
    public function uniqueId(): string
    {
        return $this->id;
    }
}

/** A queue outside the database, as that of Redis. */
class Broker extends Illuminate\Queue\NullQueue implements Illuminate\Queue\Connectors\ConnectorInterface
{
    public function connect(array $config)
    {
        return $this;
    }

    public function push($job, $data = '', $queue = null)
    {
        $payload = $this->createPayload($job, 'default');
        return $this->enqueueUsing($job, $payload, $queue, null, fn () => say("queued $job->id"));
    }
}

class Early
{
    public function handle(Request $request, Closure $next)
    {
        return $request->is('early') ? redirect('/early/') : $next($request);
    }
}

class Kernel extends Foundation\Http\Kernel
{
    protected $middleware = [Early::class];
    protected $bootstrappers = [
        Foundation\Bootstrap\RegisterProviders::class, Foundation\Bootstrap\BootProviders::class,
    ];
}

function say(string $line): void
{
    file_put_contents('php://stderr', "$line\n");
}

function step(string $step, string $id): void
{
    $billing = getenv('CCR_CALLS') . '/billing';
    match ($step) {
        'write' => [Entry::create(['id' => $id]), Entry::on('stock')->create(['id' => $id])],
        'hooked' => DB::transaction(function () use ($id) {
            Entry::create(['id' => "$id-own"]);
            DB::afterCommit(fn () => [Entry::on('stock')->create(['id' => "$id-hook"]), say("committed $id")]);
        }),
        'undone' => [DB::beginTransaction(), step('hooked', "$id-undone"), DB::rollBack()],
        'strict' => DB::transaction(fn () => [
            DB::statement('SET TRANSACTION ISOLATION LEVEL SERIALIZABLE'), DB::select('SELECT write_level(?)', [$id]),
        ]),
        'fail' => throw new Exception('The work has failed.'),
        'conflict' => DB::select('SELECT conflict()'),
        'call' => Http::post("$billing/charges/$id")->throw(),
        'careless' => Http::post("$billing/careless"),
        'direct' => Entry::on('direct')->create(['id' => $id]),
        'reconnect' => [Entry::count(), DB::reconnect()],
        'away' => Http::get("$billing/away/$id")->throw(),
        'job' => Receipt::dispatch($id),
        'unique' => DB::transaction(function () use ($id) {
            UniqueReceipt::dispatch($id)->afterCommit();
        }),
        'table' => [table($id, 'commit'), table($id, 'rollBack'), Receipt::dispatch($id)->onConnection('table')],
        'duplicate' => array_map(fn ($one) => Entry::createOrFirst(['id' => $one]), [$id, $id, "$id-next"]),
        'drivers' => [
            (new PDO('pgsql:host=127.0.0.1;dbname=orders;user=ccr'))->exec("INSERT INTO ledger VALUES ('$id')"),
            pg_query(pg_connect('host=127.0.0.1 dbname=stock user=ccr'), "INSERT INTO ledger VALUES ('$id')"),
        ],
        'watched' => Ccr::onEnded(fn ($outcome) => say("ended $id $outcome->value")),
        'exit' => [header('Content-Length: 0'), exit()],
    };
}

function table(string $id, string $end): void
{
    DB::beginTransaction();
    Receipt::dispatch($id)->onConnection('table')->afterCommit();
    DB::$end();
}

function work(): void
{
    array_map(fn ($step) => step($step, request('id')), explode(',', request('do')));
}

$sidecar = ['driver' => 'pgsql', 'host' => '127.0.0.1', 'port' => getenv('PGPORT'), 'username' => 'ccr'];
$app = new Foundation\Application(__DIR__);
$app->instance('config', new Illuminate\Config\Repository([
    'app' => ['providers' => [
        Illuminate\Database\DatabaseServiceProvider::class, Illuminate\Filesystem\FilesystemServiceProvider::class,
        Illuminate\View\ViewServiceProvider::class, Illuminate\Cache\CacheServiceProvider::class,
        Illuminate\Bus\BusServiceProvider::class, Illuminate\Queue\QueueServiceProvider::class,
        ...(IS_RELEASED ? [App\Providers\CcrServiceProvider::class] : []),
    ]],
    'cache' => ['default' => 'file', 'stores' => ['file' => ['driver' => 'file', 'path' => __DIR__ . '/cache']]],
    'queue' => ['default' => 'broker', 'connections' => [
        'broker' => ['driver' => 'broker'],
        'table' => ['driver' => 'database', 'table' => 'jobs', 'queue' => 'default'],
    ]],
    'database' => ['default' => 'orders', 'connections' => [
        'orders' => ['database' => 'orders'] + $sidecar,
        'stock' => ['database' => 'stock'] + $sidecar,
        'direct' => ['database' => 'orders', 'port' => getenv('DIRECT_PORT')] + $sidecar,
    ]],
    'logging' => ['default' => 'errorlog', 'channels' => ['errorlog' => ['driver' => 'errorlog']]],
    'view' => ['paths' => [], 'compiled' => __DIR__],
]));
$app['env'] = 'production';
$app->singleton(Contracts\Http\Kernel::class, Kernel::class);
$app->singleton(Contracts\Debug\ExceptionHandler::class, Foundation\Exceptions\Handler::class);
Facade::setFacadeApplication($app);
$app->booted(fn () => Queue::addConnector('broker', fn () => new Broker()));

Route::post('work', fn () => response((string) work(), (int) request('status')));
Route::post('run', function () {
    Entry::create(['id' => request('id') . '-before']);
    try {
        Ccr::run('work');
        return 'committed';
    } catch (TransactionException $error) {
        return $error->state->value;
    } finally {
        Entry::create(['id' => request('id') . '-after']);
    }
});

// The paths of PackageTests.
Route::post('order', fn () => rescue(fn () => Ccr::run(function () {
    [$db, $id, $text] = [DB::connection(), request('id'), request('text')];
    Messages::compensated($db, 'app/refunds', compact('id', 'text'), fn ($key) => say("charged $id $key"));
    Messages::send($db, 'app/receipts', $text, key: $id, notBefore: new DateTime('+3 seconds'));
    Messages::send($db, 'app/receipts', $text);
    return str_ends_with($id, 'undone') ? throw new Exception('The work has failed.') : 'committed';
}), fn ($error) => $error->state->value, report: false));
Route::post('receipts', function () {
    DB::insert('INSERT INTO receipts VALUES (?, now())', [request()->getContent()]);
});
Route::post('refunds', fn () => say('refunded ' . request('id') . ' ' . request()->header('ccr-message')));

Route::post('stream', fn () => response()->stream('work'));
Route::post('late', function () use ($app) {
    $app->terminating(function () {
        // The work begins once the test has made the file ID.
        $id = request('id');
        for (flush(); !file_exists($id); usleep(10_000));
        say("begun $id");
        rescue(fn () => [work(), say("written $id")], fn () => say("refused $id"));
    });
});

$kernel = $app->make(Contracts\Http\Kernel::class);
$request = Request::capture();
$request->headers->set('Accept', 'application/json');
$kernel->terminate($request, $kernel->handle($request)->send());
