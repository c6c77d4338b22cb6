<?php

declare(strict_types=1);

namespace Ccr;

use DateTimeInterface;
use Illuminate\Database\ConnectionInterface;
use LogicException;
use RuntimeException;

/** Messages and compensated calls. The connection must be one to the database of Sidecar:Messages. */
final class Messages
{
    /** Sends a message if the connection's transaction commits, and returns its ID. Any body but a string is JSON. */
    public static function send(
        ConnectionInterface $db,
        string $destination,
        mixed $body,
        ?string $key = null,
        ?DateTimeInterface $notBefore = null,
    ): string {
        $values = [$destination, self::text($body), $key, $notBefore?->format('Y-m-d\TH:i:s.uP')];
        return self::select($db, 'send(?, ?, ?, ?)', $values);
    }

    /**
     * Makes a call that a rollback cannot undo. The message is delivered unless the call returns and its work commits.
     *
     * @template T
     * @param callable(string): T $call Gets a new key for the provider. The message has it in ccr-message.
     * @return T
     */
    public static function compensated(ConnectionInterface $db, string $destination, mixed $body, callable $call): mixed
    {
        $token = Ccr::token() ?? throw new LogicException(
            'A compensated call needs a transaction. Make it in Ccr::run, or in a request with a token.'
        );
        [$text, $key] = [self::text($body), self::select($db, 'begin_call()', [])];
        $sidecar = new Sidecar(
            ['compensate' => $token, 'key' => $key, 'destination' => $destination, 'bytes' => strlen($text)]
        );
        $sidecar->say($text);
        $reply = $sidecar->read(Sidecar::FAILED);
        if ($reply['state'] !== 'stored') {
            throw new RuntimeException($reply['error']);
        }
        $result = $call($key);
        self::select($db, 'end_call(?)', [$key]);
        return $result;
    }

    private static function text(mixed $body): string
    {
        return is_string($body) ? $body : json_encode($body, JSON_THROW_ON_ERROR);
    }

    /** @param list<?string> $values */
    private static function select(ConnectionInterface $db, string $call, array $values): string
    {
        return current((array) $db->selectOne("SELECT ccr.$call", $values, useReadPdo: false));
    }
}
