# `private-server serve`: a PostgreSQL for the users of a cluster, with TLS. It has no login of its
# own. Each user has a database of the user's name (admit-user), so the names of tables and columns
# are private too. The data directory holds nothing that a refresh cannot find again.
#
# Besides the variables of `run`, it takes CARILLON_PSQL_TLS_CERTIFICATE and CARILLON_PSQL_TLS_KEY.

# Starts anew unless the data was made by the same PostgreSQL, and for the same default bucket.
make_service_data() {
  local origin="$version $CARILLON_PSQL_BUCKET"
  if [ "$(cut -d ' ' -f 1,2 "$folder/data/origin" 2>/dev/null)" = "$origin" ]; then
    echo "$origin" >"$folder/data/origin"  # without its checksum, release 0.6.0 starts anew
    return
  fi
  rm -rf "$folder/data"
  copy_prepared
  {
    cat "$here/service.sql"
    printf "ALTER SERVER carillon OPTIONS (SET bucket '%s');\n\n" "${CARILLON_PSQL_BUCKET//\'/\'\'}"
  } | run_alone "$folder/data.new" carillon
  printf 'ALTER DATABASE carillon RENAME TO "carillon template";\n\n' |
    run_alone "$folder/data.new" template1
  as_server mkdir "$folder/data.new/users"
  echo "$origin" >"$folder/data.new/origin"
  mv "$folder/data.new" "$folder/data"
}

# Copies what has changed, because PostgreSQL demands to own its key. Fails if nothing has.
copy_tls_files() {
  local name copied=1
  local -A files=([tls.crt]=$CARILLON_PSQL_TLS_CERTIFICATE [tls.key]=$CARILLON_PSQL_TLS_KEY)
  [ -z "$certs" ] || files[ca.crt]=$certs/ca.crt  # and no user's certificate
  for name in "${!files[@]}"; do
    [ -s "${files[$name]}" ] && ! cmp -s "${files[$name]}" "$folder/$name" || continue
    if keep_private "$folder/$name" <"${files[$name]}"; then copied=0; fi
  done
  return $copied
}

# Runs in a process without traps: the time-out of `read` aborts a trap that runs meanwhile.
renew_tls_files() {
  exec {never}<> <(:)
  while kill -0 "$server" 2>/dev/null; do
    read -r -t 2 -u "$never" || true  # `sleep` would stay behind
    if copy_tls_files; then kill -HUP "$(server_process)" || true; fi
  done
}

# A server that is still starting has not written its id yet.
stop_service() {
  while kill -0 "$server" 2>/dev/null; do
    stop_server
    sleep 0.1
  done
}

serve() {
  local listen=$CARILLON_PSQL_LISTEN
  local host=${listen%:*} port=${listen##*:}
  [ "$host" != '[::]' ] || host='*'  # as for a node, that includes IPv4
  certs=${CARILLON_PSQL_CERTS:-}
  make_folder "$CARILLON_PSQL_FOLDER"
  make_folder "$CARILLON_PSQL_FOLDER/service"
  choose_version
  exec {start_lock}>>"$folder/start.lock"
  flock -n "$start_lock" || fail "the service in $folder is already running"
  unset "${!PG@}"
  aim_at_server
  install -m 755 "$module" "$folder/carillon.so"
  install -m 755 "$here/admit-user" "$folder/"
  print_sql carillon--1.0--1.2.sql user.sql | keep_private "$folder/user.sql"
  await_server_end
  make_service_data
  chmod 700 "$folder/data"  # Kubernetes may have opened the volume to its group
  rm -f "$folder"/{tls.crt,tls.key,ca.crt}
  copy_tls_files || true
  # The extension checks each login. Without the options below, the data keeps its own, closed rules.
  printf '%s\n' 'local all all trust' 'hostssl all postgres all reject' 'hostssl all all all trust' |
    keep_private "$folder/hba.conf"

  as_server env -u CARILLON_TOKEN PGPORT="$port" CARILLON_PSQL_ADMIT="$folder/admit-user" \
    CARILLON_PSQL_BIN="$bin" CARILLON_PSQL_AUTHORITY="${certs:+$folder}" \
    "$bin/postgres" -D "$folder/data" -k "$PGHOST" -c listen_addresses="${host//[][]/}" \
    -c dynamic_library_path="$folder:\$libdir" -c shared_preload_libraries=carillon \
    -c hba_file="$folder/hba.conf" -c ssl=on -c ssl_cert_file="$folder/tls.crt" \
    -c ssl_key_file="$folder/tls.key" -c timezone=UTC -c jit=off -c shared_buffers=32MB \
    -c search_path=public -c max_connections=250 \
    -c synchronous_commit=off -c temp_file_limit=1GB -c log_checkpoints=off </dev/null &
  server=$!
  renew_tls_files {start_lock}>&- &
  renewer=$!
  trap 'kill "$renewer" 2>/dev/null || true' EXIT
  trap 'stop_service; exit 0' INT TERM HUP
  wait "$server" || true
  fail "PostgreSQL has stopped"
}
