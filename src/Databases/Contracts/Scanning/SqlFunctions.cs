using System.Collections.Frozen;

namespace Ccr.Databases.Contracts.Scanning;

/// <summary>Finds the calls in a query that could write.</summary>
internal static class SqlFunctions
{
    /// <summary>Keywords and types before a parenthesis, and common built-in functions that only read.</summary>
    private const string Common = """
        abs against age all and any array array_agg array_append array_length array_position array_remove
        array_to_string as ascii avg between binary bit bool_and bool_or btrim by cardinality case cast ceil ceiling
        char char_length character chr clock_timestamp coalesce columns concat concat_ws connection_id convert count
        cube cume_dist curdate current_database current_schema current_setting current_timestamp current_user currval
        database date date_add date_bin date_format date_part date_sub date_trunc datediff datetime day decimal decode
        dense_rank distinct else encode every except exists exp explain extract field filter find_in_set first_value
        float floor format found_rows from from_unixtime gen_random_uuid generate_series get_lock greatest group
        group_concat grouping hashtext having hex hour if ifnull ilike in index initcap instr intersect interval isnull
        join json_agg json_array json_array_elements json_arrayagg json_build_array json_build_object json_contains
        json_extract json_object json_object_agg json_objectagg json_query json_table json_unquote json_value jsonb_agg
        jsonb_array_elements jsonb_array_elements_text jsonb_array_length jsonb_build_array jsonb_build_object
        jsonb_each jsonb_object_agg jsonb_path_query jsonb_set jsonb_to_recordset jsonb_typeof key lag last_insert_id
        last_value lastval lateral lead least left length like limit ln locate log lower lpad ltrim make_date
        make_interval match materialized max md5 min minute mod month nextval not now ntile nullif numeric octet_length
        offset on or over partition percent_rank percentile_cont percentile_disc pg_advisory_lock pg_advisory_unlock
        pg_advisory_xact_lock pg_backend_pid pg_is_in_recovery pg_sleep pg_try_advisory_lock pg_try_advisory_xact_lock
        plainto_tsquery position pow power quote_ident quote_literal rand random rank regexp_like regexp_match
        regexp_replace release_lock repeat replace reverse right rollup round row row_count row_number row_to_json rpad
        rtrim select set set_config sets sha2 sha256 sign sleep some split_part sqrt starts_with stddev string_agg
        string_to_array strpos substr substring substring_index sum then time timestamp timestampdiff timestamptz
        timezone to_char to_date to_json to_jsonb to_number to_regclass to_timestamp to_tsquery to_tsvector translate
        trim trunc truncate ts_rank unhex union unix_timestamp unnest upper user using utc_timestamp uuid uuidv4 uuidv7
        values varchar variance varying version websearch_to_tsquery when where with within year zone
        """;

    private static readonly FrozenSet<string>.AlternateLookup<ReadOnlySpan<char>> Harmless = Common
        .Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries).ToFrozenSet(StringComparer.OrdinalIgnoreCase)
        .GetAlternateLookup<ReadOnlySpan<char>>();

    /// <summary>The names of the other functions that a text calls, in lower case and without their schemas.</summary>
    public static string[] UnknownIn(SqlScript sql) => !sql.MayHave("(") ? [] :
    [
        .. from token in sql.Tokens()
           where token.IsName && !Harmless.Contains(token.Text) && !token.Follows("AS", ")", "WITH", "RECURSIVE")
               && token.Next.Is("(")
           select token.Value!.ToLowerInvariant(),
    ];
}
