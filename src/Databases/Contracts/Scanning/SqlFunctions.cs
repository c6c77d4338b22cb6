using System.Collections.Frozen;

namespace Ccr.Databases.Contracts.Scanning;

/// <summary>Finds the calls in a query that could write.</summary>
internal static class SqlFunctions
{
    /// <summary>Keywords and types that a parenthesis may follow, and common built-in functions that only read.</summary>
    private const string Common = """
        against all and any array as between by case cast columns cube distinct else except exists explain extract filter
        from group grouping having ilike in index intersect join key lateral like limit match materialized not offset on
        or over partition rollup row select set sets some then union using values when where with within zone
        binary bit char character datetime decimal float interval numeric time timestamp timestamptz varchar varying
        array_agg avg bool_and bool_or count cume_dist dense_rank every first_value group_concat json_agg json_arrayagg
        json_object_agg json_objectagg jsonb_agg jsonb_object_agg lag last_value lead max min ntile percent_rank
        percentile_cont percentile_disc rank row_number stddev string_agg sum variance
        coalesce convert greatest if ifnull isnull least nullif abs ceil ceiling exp floor ln log mod pow power rand
        random round sign sqrt trunc truncate
        ascii btrim char_length chr concat concat_ws decode encode field find_in_set format hashtext hex initcap instr
        left length locate lower lpad ltrim md5 octet_length position quote_ident quote_literal regexp_like regexp_match
        regexp_replace repeat replace reverse right rpad rtrim sha2 sha256 split_part starts_with strpos substr substring
        substring_index translate trim unhex upper
        age clock_timestamp curdate current_timestamp date date_add date_bin date_format date_part date_sub date_trunc
        datediff day from_unixtime hour make_date make_interval minute month now timestampdiff timezone to_char to_date
        to_number to_timestamp unix_timestamp utc_timestamp year
        array_append array_length array_position array_remove array_to_string cardinality generate_series
        string_to_array unnest json_array json_array_elements json_build_array json_build_object json_contains
        json_extract json_object json_query json_table json_unquote json_value jsonb_array_elements
        jsonb_array_elements_text jsonb_array_length jsonb_build_array jsonb_build_object jsonb_each jsonb_path_query
        jsonb_set jsonb_to_recordset jsonb_typeof row_to_json to_json to_jsonb
        plainto_tsquery to_tsquery to_tsvector ts_rank websearch_to_tsquery
        connection_id current_database current_schema current_setting current_user currval database found_rows
        gen_random_uuid get_lock last_insert_id lastval nextval pg_advisory_lock pg_advisory_unlock pg_advisory_xact_lock
        pg_backend_pid pg_is_in_recovery pg_sleep pg_try_advisory_lock pg_try_advisory_xact_lock release_lock row_count
        set_config sleep to_regclass user uuid uuidv4 uuidv7 version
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
