<?php

// The application of FrameworkTest, in Laravel.

use App\Providers\{Ccr, CcrException, CcrServiceProvider};
use Illuminate\Contracts;
use Illuminate\Database\Eloquent\Model;
use Illuminate\Foundation;
use Illuminate\Http\Request;
use Illuminate\Support\Facades\{DB, Facade, Http, Route};

require 'Illuminate/autoload.php';
require 'GuzzleHttp/autoload.php';
require 'CcrServiceProvider.php';

class Entry extends Model
{
    public $timestamps = false, $incrementing = false;
    protected $table = 'ledger', $guarded = [];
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
    protected $bootstrappers = [Foundation\Bootstrap\BootProviders::class];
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
    };
}

function work(): void
{
    array_map(fn ($step) => step($step, request('id')), explode(',', request('do')));
}

$sidecar = ['driver' => 'pgsql', 'host' => '127.0.0.1', 'port' => getenv('PGPORT'), 'username' => 'ccr'];
$app = new Foundation\Application(__DIR__);
$app->instance('config', new Illuminate\Config\Repository([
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
$app->register(Illuminate\Database\DatabaseServiceProvider::class);
$app->register(Illuminate\Filesystem\FilesystemServiceProvider::class);
$app->register(Illuminate\View\ViewServiceProvider::class);
$app->register(CcrServiceProvider::class);

Route::post('work', fn () => response((string) work(), (int) request('status')));
Route::post('run', function () {
    Entry::create(['id' => request('id') . '-before']);
    try {
        Ccr::run('work');
        return 'committed';
    } catch (CcrException $error) {
        return $error->state;
    } finally {
        Entry::create(['id' => request('id') . '-after']);
    }
});
Route::post('stream', fn () => response()->stream('work'));
Route::post('late', function () use ($app) {
    $app->terminating(fn () => rescue('work', fn () => say('refused ' . request('id'))));
});

$kernel = $app->make(Contracts\Http\Kernel::class);
$request = Request::capture();
$request->headers->set('Accept', 'application/json');
$kernel->terminate($request, $kernel->handle($request)->send());
