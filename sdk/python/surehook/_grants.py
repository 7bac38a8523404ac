# The last statement of `surehook outbox schema postgres`. It revokes only from roles that exist.
# A Django migration runs it, so a change needs a new migration.
CLOSE_TABLE = r"""DO E'BEGIN EXECUTE (
  SELECT concat_ws('', '', ''REVOKE ALL ON {table} FROM PUBLIC'', string_agg(quote_ident(rolname), '', ''))
  FROM pg_roles WHERE rolname NOT IN (current_user, ''service_role'')
    AND (rolname IN (''anon'', ''anonymous'', ''authenticated'', ''web_anon'')
      OR oid IN (SELECT roleid FROM pg_auth_members WHERE member = to_regrole(''authenticator'')))
)\073 END'"""
