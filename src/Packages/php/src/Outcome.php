<?php

declare(strict_types=1);

namespace Ccr;

enum Outcome: string
{
    case Committed = 'committed';
    case Failed = 'failed';

    /** The transaction may have committed. */
    case Unknown = 'unknown';
}
