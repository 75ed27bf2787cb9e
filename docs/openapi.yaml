# tests/unit/server/http/openapi_test.cc compares this file with the routes of a node, and
# tests/system/integration/openapi_test.py with its responses.
openapi: 3.1.0
info:
  title: Carillon node
  version: 0.3.0
  description: >-
    The HTTP API of carillond. Every GET also answers HEAD. Unknown parameters are errors, and
    responses may gain members. Schemas with the name of a message in proto/carillon/v1 have its
    fields, which are described there. docs/using/READING.md gives the limits.
servers: [{url: 'http://127.0.0.1:7481'}]
security: [{}, {token: []}, {password: []}]
paths:
  /v1/events:
    post:
      operationId: postEvents
      tags: [events]
      summary: Stores events, and answers when they are durable
      parameters:
        - {$ref: '#/components/parameters/bucket'}
        - name: dc
          in: query
          description: The dc of the events.
          schema: {type: string, default: '1'}
        - name: cell
          in: query
          description: The cell of the events.
          schema: {type: string, default: cell0}
        - name: type
          in: query
          description: The type of events without one.
          schema: {type: string, default: event}
        - name: subtype
          in: query
          description: The subtype of events without one.
          schema: {type: string}
        - name: Idempotency-Key
          in: header
          description: A repeat with the same key within 24 hours stores nothing twice.
          schema: {type: string, maxLength: 255}
        - name: Content-Encoding
          in: header
          description: The compression of the body.
          schema: {enum: [gzip, deflate, zstd, br, snappy]}
      requestBody:
        content:
          application/x-ndjson: {schema: {type: string, description: One event per line.}}
          application/json:
            schema:
              oneOf:
                - {$ref: '#/components/schemas/Event'}
                - {type: array, items: {$ref: '#/components/schemas/Event'}}
      responses:
        '200':
          description: All events but those in `errors` are stored.
          content: {application/json: {schema: {$ref: '#/components/schemas/Posted'}}}
        '400':
          description: The request is malformed, or every event was rejected.
          content:
            application/problem+json:
              schema:
                allOf: [{$ref: '#/components/schemas/Problem'}]
                properties:
                  accepted: {type: integer}
                  rejected: {type: integer}
                  errors: {$ref: '#/components/schemas/Posted/properties/errors'}
        '422':
          description: The Idempotency-Key was used for another request.
          content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
        default: {$ref: '#/components/responses/Problem'}
    get:
      operationId: getEvents
      tags: [events]
      summary: Reads the events of a range, or follows new ones
      parameters:
        - {$ref: '#/components/parameters/bucket'}
        - {$ref: '#/components/parameters/from'}
        - {$ref: '#/components/parameters/to'}
        - {$ref: '#/components/parameters/dc'}
        - {$ref: '#/components/parameters/cell'}
        - {$ref: '#/components/parameters/type'}
        - {$ref: '#/components/parameters/subtype'}
        - {$ref: '#/components/parameters/partial'}
        - {name: limit, in: query, description: The most events., schema: {type: integer}}
        - {name: where, in: query, description: An SQL condition., schema: {type: string}}
        - name: with
          in: query
          description: Wraps each event with its epoch and key.
          schema: {enum: [key]}
        - name: follow
          in: query
          description: Sends new events until the client disconnects.
          schema: {enum: ['0', '1']}
        - name: notices
          in: query
          description: With follow and with=key, adds lines about events that may be missing.
          schema: {enum: ['0', '1']}
      responses:
        '200':
          description: >-
            One event per line. The trailer X-Carillon-Unreadable-Chunks counts skipped chunks.
            Trailers named X-Carillon-Warning hold warnings about the condition `where`.
          content: {application/x-ndjson: {schema: {type: string}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/query:
    post:
      operationId: query
      tags: [events]
      summary: Runs an SQL query
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [sql]
              properties:
                sql: {type: string}
                parameters: {type: array, items: {type: [string, number, boolean, 'null']}}
                all: {type: boolean, description: Allows a query without a lower bound of time.}
                partial: {type: boolean}
      responses:
        '200':
          description: The result, in the format that Accept names.
          content:
            application/json:
              schema:
                type: object
                required: [columns, rows, partial, warnings]
                properties:
                  columns: {type: array, items: {type: string}}
                  rows: {type: array, items: {type: array}}
                  complete_to: {type: [integer, 'null']}
                  partial: {type: boolean}
                  warnings: {type: array, items: {type: string}}
                  estimated_columns: {type: array, items: {type: integer}}
                  read: {type: object}
            application/x-ndjson: {schema: {type: string}}
            text/csv: {schema: {type: string}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/chunks/{key}:
    put:
      operationId: putChunk
      tags: [chunks]
      summary: Stores a chunk, which a commit then makes visible
      parameters:
        - {$ref: '#/components/parameters/key'}
        - {$ref: '#/components/parameters/bucket'}
        - name: X-Carillon-Crc32c
          in: header
          description: If present, the node verifies it.
          schema: {type: string, pattern: '^[0-9a-f]{8}$'}
      requestBody: {content: {application/octet-stream: {schema: {}}}}
      responses:
        '200':
          description: It was stored already.
          content: {application/json: {schema: {$ref: '#/components/schemas/Written'}}}
        '201':
          description: It is durable.
          content: {application/json: {schema: {$ref: '#/components/schemas/Written'}}}
        default: {$ref: '#/components/responses/Problem'}
    get:
      operationId: getChunk
      tags: [chunks]
      summary: Reads a chunk
      parameters: [{$ref: '#/components/parameters/key'}, {$ref: '#/components/parameters/bucket'}]
      responses:
        '200':
          description: >-
            The stored bytes with the header X-Carillon-Crc32c, or the events if Accept names
            NDJSON.
          content:
            application/octet-stream: {schema: {}}
            application/x-ndjson: {schema: {type: string}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/seconds/{second}:
    post:
      operationId: commitSecond
      tags: [chunks]
      summary: Commits chunks to a second, deletes chunks, or seals
      parameters:
        - {$ref: '#/components/parameters/second'}
        - {$ref: '#/components/parameters/bucket'}
      requestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/Commit'}}}}
      responses:
        '200':
          description: It was stored already.
          content: {application/json: {schema: {$ref: '#/components/schemas/Written'}}}
        '201':
          description: It is durable.
          content: {application/json: {schema: {$ref: '#/components/schemas/Written'}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/seconds:
    get:
      operationId: listSeconds
      tags: [chunks]
      summary: Lists a page of seconds
      parameters:
        - {$ref: '#/components/parameters/bucket'}
        - {$ref: '#/components/parameters/from'}
        - {$ref: '#/components/parameters/to'}
        - {$ref: '#/components/parameters/dc'}
        - {$ref: '#/components/parameters/cell'}
        - {$ref: '#/components/parameters/type'}
        - {$ref: '#/components/parameters/subtype'}
        - {$ref: '#/components/parameters/partial'}
        - name: chunks
          in: query
          description: Adds `keys` and `removed`.
          schema: {enum: ['0', '1']}
      responses:
        '200':
          description: The page.
          content: {application/json: {schema: {$ref: '#/components/schemas/Seconds'}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/hours:
    get:
      operationId: listHours
      tags: [chunks]
      summary: Lists a token for each hour, which changes with its content
      parameters:
        - {$ref: '#/components/parameters/bucket'}
        - {name: from, in: query, description: By default all time., schema: {type: string}}
        - {name: to, in: query, description: By default no end., schema: {type: string}}
      responses:
        '200':
          description: The page.
          content:
            application/json:
              schema:
                type: object
                required: [hours, next_from, partial]
                properties:
                  hours:
                    type: array
                    items:
                      type: object
                      required: [epoch, token]
                      properties: {epoch: {type: integer}, token: {type: string}}
                  next_from: {type: [integer, 'null']}
                  partial: {type: boolean}
        default: {$ref: '#/components/responses/Problem'}

  /v1/changes:
    get:
      operationId: listChanges
      tags: [chunks]
      summary: Lists the seconds that were written to since a cursor
      parameters:
        - {$ref: '#/components/parameters/bucket'}
        - {name: cursor, in: query, description: Of the last response., schema: {type: string}}
      responses:
        '200':
          description: The changes.
          content:
            application/json:
              schema:
                type: object
                required: [cursor, changed, added, has_gap, silent_members, is_local]
                properties:
                  cursor: {type: string}
                  changed:
                    type: array
                    items:
                      type: object
                      required: [from, to]
                      properties: {from: {type: integer}, to: {type: integer}}
                  added:
                    type: array
                    items:
                      type: object
                      required: [epoch, key_hashes]
                      properties:
                        epoch: {type: integer}
                        key_hashes: {type: array, items: {type: string}}
                  has_gap: {type: boolean}
                  silent_members: {type: integer}
                  is_local: {type: boolean}
        default: {$ref: '#/components/responses/Problem'}

  /v1/groups:
    get:
      operationId: listGroups
      tags: [groups]
      summary: Lists the consumer groups
      parameters:
        - {$ref: '#/components/parameters/ofBucket'}
        - {$ref: '#/components/parameters/status'}
      responses:
        '200':
          description: Found.
          content:
            application/json:
              schema:
                type: object
                properties: {groups: {type: array, items: {$ref: '#/components/schemas/Group'}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/groups/{name}:
    get:
      operationId: getGroup
      tags: [groups]
      summary: Returns a consumer group
      parameters: [{$ref: '#/components/parameters/name'}, {$ref: '#/components/parameters/status'}]
      responses:
        '200':
          description: Found.
          content: {application/json: {schema: {$ref: '#/components/schemas/Group'}}}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: createGroup
      tags: [groups]
      summary: Creates a consumer group
      parameters: [{$ref: '#/components/parameters/name'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [bucket]
              properties:
                bucket: {type: string}
                types: {type: string}
                since: {$ref: '#/components/schemas/Time'}
                batch_bytes: {type: integer}
      responses:
        '201':
          description: Done.
          content: {application/json: {schema: {$ref: '#/components/schemas/Group'}}}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: removeGroup
      tags: [groups]
      summary: Removes a consumer group
      parameters: [{$ref: '#/components/parameters/name'}]
      responses:
        '200': {description: Done., content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/groups/{name}/take:
    post:
      operationId: takeBatches
      tags: [groups]
      summary: Reports finished batches, and takes new ones
      description: >-
        A batch belongs to `member` for `lease_ms` after each call that names it in `held`. Read its
        `chunks` with getChunk. proto/carillon/v1/groups.proto describes each field.
      parameters: [{$ref: '#/components/parameters/name'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                member: {type: string}
                done: {type: array, items: {$ref: '#/components/schemas/DoneBatch'}}
                held: {type: array, items: {type: string}}
                returned: {type: array, items: {type: string}}
                max_batches: {type: integer}
                wait_ms: {type: integer}
                leaves: {type: boolean}
                trouble: {type: string}
                trouble_since: {type: integer}
                reading: {enum: [READING_UNSPECIFIED, READING_EVENTS, READING_CHUNKS]}
      responses:
        '200':
          description: Done.
          content:
            application/json:
              schema:
                type: object
                properties:
                  batches: {type: array, items: {$ref: '#/components/schemas/Batch'}}
                  lost: {type: array, items: {type: string}}
                  lease_ms: {type: integer}
                  status: {$ref: '#/components/schemas/GroupStatus'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/groups/{name}/reset:
    post:
      operationId: resetGroup
      tags: [groups]
      summary: Delivers all events since `to` again
      parameters: [{$ref: '#/components/parameters/name'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [to]
              properties: {to: {$ref: '#/components/schemas/Time'}}
      responses:
        '200':
          description: Done.
          content: {application/json: {schema: {$ref: '#/components/schemas/Group'}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/views:
    get:
      operationId: listViews
      tags: [catalog]
      summary: Lists the views
      parameters: [{$ref: '#/components/parameters/ofBucket'}]
      responses:
        '200':
          description: Found.
          content:
            application/json:
              schema:
                type: object
                properties: {views: {type: array, items: {$ref: '#/components/schemas/View'}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/views/{name}:
    get:
      operationId: getView
      tags: [catalog]
      summary: Returns a view
      parameters: [{$ref: '#/components/parameters/name'}, {$ref: '#/components/parameters/status'}]
      responses:
        '200':
          description: Found.
          content: {application/json: {schema: {$ref: '#/components/schemas/View'}}}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: createView
      tags: [catalog]
      summary: Creates a view
      parameters: [{$ref: '#/components/parameters/name'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [sql]
              properties:
                sql: {type: string}
                since: {$ref: '#/components/schemas/Time'}
                ttl_seconds: {type: integer}
                ttl: {type: string}
      responses:
        '201':
          description: Done.
          content: {application/json: {schema: {$ref: '#/components/schemas/View'}}}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: removeView
      tags: [catalog]
      summary: Removes a view
      parameters: [{$ref: '#/components/parameters/name'}]
      responses:
        '200': {description: Done., content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/hooks:
    get:
      operationId: listHooks
      tags: [catalog]
      summary: Lists the hooks
      parameters:
        - {$ref: '#/components/parameters/ofBucket'}
        - {$ref: '#/components/parameters/status'}
      responses:
        '200':
          description: Found.
          content:
            application/json:
              schema:
                type: object
                properties: {hooks: {type: array, items: {$ref: '#/components/schemas/Hook'}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/hooks/{name}:
    get:
      operationId: getHook
      tags: [catalog]
      summary: Returns a hook
      parameters: [{$ref: '#/components/parameters/name'}, {$ref: '#/components/parameters/status'}]
      responses:
        '200':
          description: Found.
          content: {application/json: {schema: {$ref: '#/components/schemas/Hook'}}}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: createHook
      tags: [catalog]
      summary: Creates a hook
      parameters: [{$ref: '#/components/parameters/name'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [url, bucket]
              properties:
                url: {type: string}
                bucket: {type: string}
                types: {type: string}
                events: {type: boolean}
                store: {type: string}
                since: {$ref: '#/components/schemas/Time'}
                delay_seconds: {type: integer}
      responses:
        '201':
          description: Done.
          content: {application/json: {schema: {$ref: '#/components/schemas/Hook'}}}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: removeHook
      tags: [catalog]
      summary: Removes a hook
      parameters: [{$ref: '#/components/parameters/name'}]
      responses:
        '200': {description: Done., content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/hooks/{name}/replay:
    post:
      operationId: replayHook
      tags: [catalog]
      summary: Delivers a range of seconds again
      parameters: [{$ref: '#/components/parameters/name'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [from]
              properties:
                from: {$ref: '#/components/schemas/Time'}
                to: {$ref: '#/components/schemas/Time'}
      responses:
        '200':
          description: Done.
          content: {application/json: {schema: {$ref: '#/components/schemas/SecondRange'}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/copies:
    get:
      operationId: listCopies
      tags: [catalog]
      summary: Lists the replications and backups
      parameters: [{$ref: '#/components/parameters/ofBucket'}]
      responses:
        '200':
          description: Found.
          content:
            application/json:
              schema:
                type: object
                properties: {copies: {type: array, items: {$ref: '#/components/schemas/Copy'}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/copies/{name}:
    delete:
      operationId: removeCopy
      tags: [catalog]
      summary: Forgets a replication or a backup
      parameters: [{$ref: '#/components/parameters/name'}]
      responses:
        '200': {description: Done., content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/alerts:
    get:
      operationId: listAlerts
      tags: [alerts]
      summary: Lists the alerts
      parameters:
        - {$ref: '#/components/parameters/ofBucket'}
        - {$ref: '#/components/parameters/status'}
      responses:
        '200':
          description: Found.
          content:
            application/json:
              schema:
                type: object
                properties: {alerts: {type: array, items: {$ref: '#/components/schemas/Alert'}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/alerts/{name}:
    get:
      operationId: getAlert
      tags: [alerts]
      summary: Returns an alert
      parameters: [{$ref: '#/components/parameters/name'}, {$ref: '#/components/parameters/status'}]
      responses:
        '200':
          description: Found.
          content: {application/json: {schema: {$ref: '#/components/schemas/Alert'}}}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: createAlert
      tags: [alerts]
      summary: Creates an alert
      parameters: [{$ref: '#/components/parameters/name'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                sql: {type: string}
                anomalies: {$ref: '#/components/schemas/AnomalySource'}
                every_seconds: {type: integer}
                for_seconds: {type: integer}
                url: {type: string}
                format: {type: string}
                summary: {type: string}
                link: {type: string}
      responses:
        '201':
          description: Done.
          content: {application/json: {schema: {$ref: '#/components/schemas/Alert'}}}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: removeAlert
      tags: [alerts]
      summary: Removes an alert
      parameters: [{$ref: '#/components/parameters/name'}]
      responses:
        '200': {description: Done., content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/alerts/{name}/test:
    post:
      operationId: testAlert
      tags: [alerts]
      summary: Evaluates an alert once, and stores and sends nothing
      parameters: [{$ref: '#/components/parameters/name'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                sql: {type: string}
                anomalies: {$ref: '#/components/schemas/AnomalySource'}
                every_seconds: {type: integer}
                for_seconds: {type: integer}
                url: {type: string}
                format: {type: string}
                summary: {type: string}
                link: {type: string}
      responses:
        '200':
          description: Done.
          content:
            application/json:
              schema:
                type: object
                properties:
                  instances: {type: array, items: {$ref: '#/components/schemas/AlertInstance'}}
                  trouble: {type: string}
                  warnings: {type: array, items: {type: string}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/anomalies:
    post:
      operationId: findAnomalies
      tags: [alerts]
      summary: Finds changes of the count, the errors, and the duration of events
      description: docs/using/ALERTS.md describes the members.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [bucket, from, to, step]
              properties:
                bucket: {type: string}
                from: {type: integer}
                to: {type: integer}
                step: {type: integer}
                where: {type: string}
                by: {type: string}
                errors: {type: string}
                duration: {type: string}
                parameters: {type: array, items: {type: [string, number, boolean, 'null']}}
      responses:
        '200':
          description: The report.
          content:
            application/json:
              schema:
                type: object
                required: [changes, series]
                properties:
                  from: {type: integer}
                  to: {type: integer}
                  step: {type: integer}
                  earlier_days: {type: integer}
                  errors: {type: string}
                  duration: {type: string}
                  partial: {type: boolean}
                  warnings: {type: array, items: {type: string}}
                  changes:
                    type: array
                    items:
                      type: object
                      properties:
                        series: {type: [string, 'null']}
                        measure: {type: string}
                        kind: {type: string}
                        start: {type: integer}
                        end: {type: [integer, 'null']}
                        began_earlier: {type: boolean}
                        usual: {type: [number, 'null']}
                        level: {type: [number, 'null']}
                        score: {type: [number, 'null']}
                  series:
                    type: array
                    items:
                      type: object
                      properties:
                        series: {type: [string, 'null']}
                        judged: {type: array, items: {type: string}}
                        not_judged:
                          type: array
                          items:
                            type: object
                            properties: {measure: {type: string}, reason: {type: string}}
                        usual_rate: {type: [number, 'null']}
                  series_left_out: {type: integer}
        default: {$ref: '#/components/responses/Problem'}

  /v1/saved:
    get:
      operationId: listSavedItems
      tags: [catalog]
      summary: Lists the saved queries, searches, charts, and boards
      parameters: [{$ref: '#/components/parameters/ofBucket'}]
      responses:
        '200':
          description: Found.
          content:
            application/json:
              schema:
                type: object
                properties: {saved: {type: array, items: {$ref: '#/components/schemas/SavedItem'}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/saved/{name}:
    get:
      operationId: getSavedItem
      tags: [catalog]
      summary: Returns a saved item
      parameters: [{$ref: '#/components/parameters/name'}]
      responses:
        '200':
          description: Found.
          content: {application/json: {schema: {$ref: '#/components/schemas/SavedItem'}}}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: saveItem
      tags: [catalog]
      summary: Creates a saved item, or replaces the one of `version`
      parameters: [{$ref: '#/components/parameters/name'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                kind: {type: string}
                title: {type: string}
                buckets: {type: array, items: {type: string}}
                content: {type: string}
                version: {type: integer}
      responses:
        '200':
          description: Done.
          content: {application/json: {schema: {$ref: '#/components/schemas/SavedItem'}}}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: removeSavedItem
      tags: [catalog]
      summary: Removes a saved item
      parameters:
        - {$ref: '#/components/parameters/name'}
        - name: version
          in: query
          description: Only if the item has this version.
          schema: {type: integer}
      responses:
        '200': {description: Done., content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/buckets:
    get:
      operationId: listBuckets
      tags: [buckets]
      summary: Lists the buckets
      responses:
        '200':
          description: Found.
          content:
            application/json:
              schema:
                type: object
                required: [buckets]
                properties: {buckets: {type: array, items: {$ref: '#/components/schemas/Bucket'}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/buckets/{name}:
    get:
      operationId: getBucket
      tags: [buckets]
      summary: Returns a bucket
      parameters: [{$ref: '#/components/parameters/name'}]
      responses:
        '200':
          description: Found.
          content: {application/json: {schema: {$ref: '#/components/schemas/Bucket'}}}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: putBucket
      tags: [buckets]
      summary: Creates or changes a bucket
      parameters: [{$ref: '#/components/parameters/name'}]
      requestBody: {content: {application/json: {schema: {$ref: '#/components/schemas/Bucket'}}}}
      responses:
        '200':
          description: Changed.
          content: {application/json: {schema: {$ref: '#/components/schemas/Bucket'}}}
        '201':
          description: Created.
          content: {application/json: {schema: {$ref: '#/components/schemas/Bucket'}}}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: closeBucket
      tags: [buckets]
      summary: Stops writes to a bucket, or removes it
      parameters:
        - {$ref: '#/components/parameters/name'}
        - name: finish
          in: query
          description: Deletes the chunks of the closed bucket, and removes it.
          schema: {enum: ['0', '1']}
      responses:
        '200': {description: Done., content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/buckets/{name}/delete:
    post:
      operationId: startDeletion
      tags: [buckets]
      summary: Starts a job that deletes events
      parameters: [{$ref: '#/components/parameters/name'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [from, to]
              properties:
                from: {$ref: '#/components/schemas/Time'}
                to: {$ref: '#/components/schemas/Time'}
                dc: {type: string}
                cell: {type: string}
                type: {type: string}
                subtype: {type: string}
                where: {type: string}
                now: {type: integer}
                dry_run: {type: boolean}
      responses:
        '200':
          description: Done.
          content:
            application/json:
              schema:
                type: object
                properties:
                  job: {$ref: '#/components/schemas/Job'}
                  warnings: {type: array, items: {type: string}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/buckets/{name}/remove:
    post:
      operationId: startBucketRemoval
      tags: [buckets]
      summary: Starts a job that removes the bucket
      parameters: [{$ref: '#/components/parameters/name'}]
      requestBody:
        content:
          application/json: {schema: {type: object, properties: {dry_run: {type: boolean}}}}
      responses:
        '200':
          description: Done.
          content:
            application/json:
              schema:
                type: object
                properties:
                  job: {$ref: '#/components/schemas/Job'}
                  warnings: {type: array, items: {type: string}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/jobs:
    get:
      operationId: listJobs
      tags: [buckets]
      summary: Lists the jobs
      parameters: [{$ref: '#/components/parameters/ofBucket'}]
      responses:
        '200':
          description: Found.
          content:
            application/json:
              schema:
                type: object
                properties: {jobs: {type: array, items: {$ref: '#/components/schemas/Job'}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/jobs/{name}:
    get:
      operationId: getJob
      tags: [buckets]
      summary: Returns a job
      parameters: [{$ref: '#/components/parameters/name'}]
      responses:
        '200':
          description: Found.
          content: {application/json: {schema: {$ref: '#/components/schemas/Job'}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/dictionaries:
    get:
      operationId: listDictionaries
      tags: [buckets]
      summary: Lists the compression dictionaries
      parameters: [{$ref: '#/components/parameters/ofBucket'}]
      responses:
        '200':
          description: Found.
          content:
            application/json:
              schema:
                type: object
                properties:
                  dictionaries: {type: array, items: {$ref: '#/components/schemas/Dictionary'}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/dictionaries/{name}/replace:
    post:
      operationId: replaceDictionaries
      tags: [buckets]
      summary: Retires dictionaries of the bucket `name`
      parameters: [{$ref: '#/components/parameters/name'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                dc: {type: string}
                cell: {type: string}
                type: {type: string}
                id: {type: integer}
      responses:
        '200':
          description: Done.
          content:
            application/json:
              schema:
                type: object
                properties:
                  dictionaries: {type: array, items: {$ref: '#/components/schemas/Dictionary'}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/dictionaries/{name}/remove:
    post:
      operationId: removeDictionaries
      tags: [buckets]
      summary: Removes retired dictionaries of the bucket `name`
      parameters: [{$ref: '#/components/parameters/name'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                dc: {type: string}
                cell: {type: string}
                type: {type: string}
                id: {type: integer}
                force: {type: boolean}
                recompress: {type: boolean}
                from: {$ref: '#/components/schemas/Time'}
      responses:
        '200':
          description: Done.
          content:
            application/json:
              schema:
                type: object
                properties:
                  dictionaries: {type: array, items: {$ref: '#/components/schemas/Dictionary'}}
                  recompressed_chunks: {type: integer}
                  next_from: {type: integer}
        default: {$ref: '#/components/responses/Problem'}

  /v1/cluster:
    get:
      operationId: getCluster
      tags: [cluster]
      summary: Returns the members with their addresses, and the partitions
      responses:
        '200':
          description: As this node sees them.
          content: {application/json: {schema: {$ref: '#/components/schemas/Cluster'}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/nodes:
    get:
      operationId: listNodes
      tags: [cluster]
      summary: Returns the status of each node
      responses:
        '200': {description: The report., content: {application/json: {schema: {type: array}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/activity:
    get:
      operationId: getActivity
      tags: [cluster]
      summary: Returns each node's requests by client
      responses:
        '200': {description: The report., content: {application/json: {schema: {type: array}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/sizes:
    get:
      operationId: getSizes
      tags: [cluster]
      summary: Returns the events and bytes of each bucket
      responses:
        '200': {description: The report., content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/tenants:
    get:
      operationId: listTenants
      tags: [cluster]
      summary: Lists the tenants, with quotas and keys
      responses:
        '200':
          description: The report.
          content: {application/json: {schema: {type: [object, array]}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/collectors:
    get:
      operationId: listCollectors
      tags: [cluster]
      summary: Returns the latest status of each collector
      responses:
        '200':
          description: The report.
          content: {application/json: {schema: {type: [object, array]}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/ring:
    get:
      operationId: getRing
      tags: [cluster]
      summary: Returns what `carillon ring status` shows
      responses:
        '200': {description: The report., content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/ring/transfers:
    get:
      operationId: getTransfers
      tags: [cluster]
      summary: Returns what `carillon ring transfers` shows
      responses:
        '200': {description: The report., content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/ring/history:
    get:
      operationId: getHistory
      tags: [cluster]
      summary: Returns what `carillon ring history` shows
      parameters:
        - {name: count, in: query, description: The most versions., schema: {type: integer}}
      responses:
        '200':
          description: The report.
          content: {application/json: {schema: {type: [object, array]}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/ring/stage:
    post:
      operationId: stageRing
      tags: [cluster]
      summary: Stages a change of the ring
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [verb]
              properties:
                verb: {type: string, description: 'A command of `carillon ring`, such as weight.'}
                words: {type: array, items: {type: string}, description: Its arguments.}
      responses:
        '200': {description: Done., content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/ring/clear:
    post:
      operationId: clearRing
      tags: [cluster]
      summary: Drops the staged changes
      requestBody: {content: {application/json: {schema: {type: object}}}}
      responses:
        '200': {description: Done., content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/ring/plan:
    post:
      operationId: planRing
      tags: [cluster]
      summary: Plans the staged changes
      requestBody:
        content:
          application/json: {schema: {type: object, properties: {accept_loss: {type: boolean}}}}
      responses:
        '200': {description: Done., content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/ring/commit:
    post:
      operationId: commitRing
      tags: [cluster]
      summary: Commits a plan
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [plan]
              properties: {plan: {type: string, description: The plan's id.}}
      responses:
        '200': {description: Done., content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/ring/pause:
    post:
      operationId: pauseRing
      tags: [cluster]
      summary: Pauses the moves of partitions
      requestBody: {content: {application/json: {schema: {type: object}}}}
      responses:
        '200': {description: Done., content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/ring/resume:
    post:
      operationId: resumeRing
      tags: [cluster]
      summary: Resumes the moves of partitions
      requestBody: {content: {application/json: {schema: {type: object}}}}
      responses:
        '200': {description: Done., content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/ring/abort:
    post:
      operationId: abortRing
      tags: [cluster]
      summary: Aborts the moves of partitions
      requestBody: {content: {application/json: {schema: {type: object}}}}
      responses:
        '200': {description: Done., content: {application/json: {schema: {type: object}}}}
        default: {$ref: '#/components/responses/Problem'}

  /:
    get:
      operationId: getIndex
      tags: [node]
      summary: Returns the dashboard, or a list of routes
      responses:
        '200':
          description: By Accept.
          content: {text/html: {schema: {type: string}}, text/plain: {schema: {type: string}}}
        default: {$ref: '#/components/responses/Problem'}

  /metrics:
    get:
      operationId: getMetrics
      tags: [node]
      summary: Returns the metrics for Prometheus
      responses:
        '200': {description: The metrics., content: {text/plain: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/Problem'}

  /livez:
    get:
      operationId: livez
      tags: [node]
      summary: Says that the process runs
      responses: {'200': {description: It does.}, default: {$ref: '#/components/responses/Problem'}}
      security: []

  /readyz:
    get:
      operationId: readyz
      tags: [node]
      summary: Says whether the node serves
      responses: {'200': {description: It does.}, default: {$ref: '#/components/responses/Problem'}}
      security: []

  /healthz:
    get:
      operationId: healthz
      tags: [node]
      summary: The same as /readyz
      responses: {'200': {description: It does.}, default: {$ref: '#/components/responses/Problem'}}
      security: []
components:
  securitySchemes: {token: {type: http, scheme: bearer}, password: {type: http, scheme: basic}}
  parameters:
    name:
      name: name
      in: path
      required: true
      description: 1 to 64 characters of [A-Za-z0-9_.-].
      schema: {type: string}
    key:
      name: key
      in: path
      required: true
      description: EPOCH:DC:CELL:TYPE:SUBTYPE:chunkN
      schema: {type: string}
    second: {name: second, in: path, required: true, description: EPOCH-DC, schema: {type: string}}
    bucket:
      name: bucket
      in: query
      description: The bucket.
      schema: {type: string, default: events}
    ofBucket:
      name: bucket
      in: query
      description: Only those of this bucket.
      schema: {type: string}
    from:
      name: from
      in: query
      description: The first second, as Unix time, -5m, or a date. By default 300 s ago.
      schema: {type: string}
    to:
      name: to
      in: query
      description: The second to stop before. By default the next one.
      schema: {type: string}
    dc: {name: dc, in: query, description: Only chunks of this dc., schema: {type: string}}
    cell: {name: cell, in: query, description: Only chunks of this cell., schema: {type: string}}
    type:
      name: type
      in: query
      description: Only these types, separated by commas.
      schema: {type: string}
    subtype:
      name: subtype
      in: query
      description: Only this subtype. Empty selects events without one.
      schema: {type: string}
    partial:
      name: partial
      in: query
      description: Accepts a result that may lack events because nodes are down.
      schema: {enum: ['0', '1']}
    status: {name: status, in: query, description: Adds the status., schema: {enum: ['0', '1']}}
  responses:
    Problem:
      description: An error. After 429 and 503, retry when Retry-After says.
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
  schemas:
    Problem:
      type: object
      required: [title, status, detail, code]
      properties:
        type: {type: string}
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
        code: {type: string, description: 'The name of a gRPC code, such as NOT_FOUND.'}
        reason:
          enum: [CHUNK_NOT_STORED, CHUNK_DIFFERS, CHUNK_REMOVED]
          description: Tells apart refused writes that share a code.
        position:
          type: integer
          description: Of an error in SQL, the number of characters before it.
      description: An error (RFC 9457).
    Time: {type: [integer, string], description: 'Seconds since 1970, or a time such as -1d.'}
    Event:
      type: object
      properties:
        timestamp:
          type: [number, string]
          description: RFC 3339, or Unix time in s, ms, us, or ns. By default the time of arrival.
        type: {type: string}
        subtype: {type: string}
      description: Any JSON object.
    Posted:
      type: object
      required: [accepted, rejected, errors]
      properties:
        accepted: {type: integer}
        rejected: {type: integer}
        errors:
          type: array
          items:
            type: object
            required: [index, line, error]
            properties:
              index: {type: integer, description: 'Among the events, from 0.'}
              line: {type: integer, description: 'Of the body, from 1.'}
              error: {type: string}
          description: The first 100.
    Seal:
      type: object
      required: [writer, epoch]
      properties:
        writer:
          type: integer
          description: Random at each start, and below 2^62. JavaScript takes one below 2^53.
        epoch: {type: integer, description: The newest second that the writer has finished.}
        leaves: {type: boolean, description: The writer has ended.}
        all_buckets:
          type: boolean
          description: The seal counts for every bucket that the writer has sealed.
      description: A writer's promise that only late events follow (docs/using/SENDING.md).
    Commit:
      type: object
      properties:
        chunks:
          type: array
          items:
            type: object
            required: [key, events, raw_bytes, value_bytes, value_crc32c]
            properties:
              key: {type: string}
              events: {type: integer}
              raw_bytes: {type: integer}
              value_bytes: {type: integer}
              value_crc32c: {type: string, pattern: '^[0-9a-f]{8}$'}
        removed:
          type: array
          items: {type: string}
          description: Keys of chunks to delete. Needs the right admin.
        seal: {$ref: '#/components/schemas/Seal'}
    Written:
      type: object
      required: [already_stored, replicas_written, bytes_between_nodes]
      properties:
        already_stored: {type: boolean}
        replicas_written: {type: integer}
        bytes_between_nodes: {type: integer}
    Seconds:
      type: object
      required: [seconds, next_from, watermarks]
      properties:
        seconds:
          type: array
          items:
            type: object
            required: [epoch, dc, chunks, events, complete, revision]
            properties:
              epoch: {type: integer}
              dc: {type: string}
              chunks: {type: integer}
              events: {type: integer}
              value_bytes: {type: integer}
              raw_bytes: {type: integer}
              complete: {type: boolean}
              revision: {type: string}
              keys: {type: array, items: {type: string}}
              removed: {type: array, items: {type: string}}
        next_from: {type: [integer, 'null'], description: The `from` of the next page.}
        partial: {type: boolean}
        watermarks:
          type: object
          additionalProperties: {type: integer}
          description: The newest complete second of each dc.
    Bucket:
      type: object
      properties:
        name: {type: string, readOnly: true, description: Only in responses.}
        n_val: {type: integer}
        w: {type: integer}
        ttl: {type: [integer, string]}
        sync: {enum: [always, interval, os]}
        max_chunk_bytes: {type: [integer, string]}
        quota_bytes_per_second: {type: [integer, string]}
      description: See docs/operating/BUCKETS.md.
    Cluster:
      type: object
      required: [cluster, version, members, partitions]
      properties:
        cluster: {type: string}
        generation: {type: integer}
        version: {type: integer, description: Grows with each change of the ring.}
        seen_by: {type: string}
        moving: {type: boolean}
        paused: {type: boolean}
        frozen: {type: string}
        refusal: {type: string}
        plan: {type: [string, 'null']}
        level: {type: integer}
        clock: {type: string}
        members: {type: array, items: {$ref: '#/components/schemas/ClusterMember'}}
        voters: {type: array, items: {type: string}}
        staged: {type: array, items: {type: object}}
        transfers: {type: array, items: {type: object}}
        transfers_waiting: {type: integer}
        foreign_partitions: {type: array, items: {type: integer}}
        partitions:
          type: array
          items:
            type: object
            required: [phase, homes]
            properties:
              phase: {type: string}
              homes:
                type: array
                items: {type: string}
                description: The names of the replicas, primary first.
              next:
                type: array
                items: {type: string}
                description: The new replicas of a partition that moves.
              target: {type: array, items: {type: string}}
    ClusterMember:
      type: object
      required: [name, address, http_address, health]
      properties:
        name: {type: string}
        node: {type: string}
        address: {type: string, description: 'HOST:PORT of gRPC.'}
        http_address:
          type: [string, 'null']
          description: >-
            HOST:PORT of HTTP. Null if the member has no HTTP port, or has not answered yet.
        rack: {type: string}
        weight: {type: integer}
        role: {type: string}
        health: {type: string}
        health_seconds: {type: number}
        latency_ms: {type: number}
        duplicate: {type: boolean}
        program_version: {type: string}
        primaries: {type: integer}
        partitions: {type: integer}
    Group:
      type: object
      properties:
        name: {type: string}
        bucket: {type: string}
        types: {type: string}
        generation: {type: integer}
        since: {type: integer}
        window: {type: integer}
        batch_bytes: {type: integer}
        files: {type: boolean}
        purpose: {type: string}
        ranges: {type: array, items: {$ref: '#/components/schemas/SecondRange'}}
        status: {$ref: '#/components/schemas/GroupStatus'}
        lag: {$ref: '#/components/schemas/GroupLag'}
        follows_from: {type: integer}
    SecondRange: {type: object, properties: {from: {type: integer}, to: {type: integer}}}
    GroupStatus:
      type: object
      properties:
        bucket: {type: string}
        position: {type: integer}
        open: {type: integer}
        open_bytes: {type: integer}
        oldest_open: {type: integer}
        members: {type: array, items: {$ref: '#/components/schemas/GroupMember'}}
        trouble: {type: string}
    GroupMember:
      type: object
      properties:
        name: {type: string}
        batches: {type: integer}
        trouble: {type: string}
        trouble_since: {type: integer}
    GroupLag:
      type: object
      properties:
        seconds: {type: integer}
        bytes: {type: integer}
        has_more_bytes: {type: boolean}
    DoneBatch: {type: object, properties: {id: {type: string}, result: {type: string}}}
    Batch:
      type: object
      properties:
        id: {type: string}
        first_epoch: {type: integer}
        limit_epoch: {type: integer}
        chunks: {type: array, items: {type: string}}
        removed: {type: array, items: {type: string}}
        late: {type: boolean}
        bytes: {type: integer}
        results: {type: array, items: {$ref: '#/components/schemas/DoneBatch'}}
        digest: {type: string}
    View:
      type: object
      properties:
        name: {type: string}
        sql: {type: string}
        since: {type: integer}
        bucket: {type: string}
        ttl_seconds: {type: integer}
        columns: {type: array, items: {type: string}}
        partly_removed: {type: boolean}
        warnings: {type: array, items: {type: string}}
        kept: {$ref: '#/components/schemas/ViewRows'}
    ViewRows:
      type: object
      properties:
        hours: {type: integer}
        days: {type: integer}
        bytes: {type: integer}
        from: {type: integer}
        to: {type: integer}
    Hook:
      type: object
      properties:
        name: {type: string}
        url: {type: string}
        bucket: {type: string}
        types: {type: string}
        events: {type: boolean}
        store: {type: string}
        since: {type: integer}
        id: {type: integer}
        replays: {type: array, items: {$ref: '#/components/schemas/SecondRange'}}
        status: {$ref: '#/components/schemas/HookStatus'}
        follows_from: {type: integer}
        delay_seconds: {type: integer}
    HookStatus:
      type: object
      properties:
        delivered_to: {type: integer}
        behind_seconds: {type: integer}
        postponed: {type: integer}
        trouble: {type: string}
    Copy:
      type: object
      properties:
        name: {type: string}
        kind: {type: string}
        bucket: {type: string}
        dc: {type: string}
        peer: {type: string}
        current_at: {type: integer}
        max_lag_seconds: {type: integer}
        pending_hours: {type: integer}
        pending_bytes: {type: integer}
        copied_chunks: {type: integer}
        copied_bytes: {type: integer}
        conflicts: {type: integer}
        first_conflict: {type: string}
        trouble: {type: string}
        replication: {$ref: '#/components/schemas/Replication'}
        created_at: {type: integer}
        reported_at: {type: integer}
        lag_seconds: {type: integer}
        state: {type: string}
    Replication:
      type: object
      properties:
        path: {type: array, items: {type: string}}
        complete_to: {type: integer}
        writer: {type: integer}
        since: {type: integer}
        source_ttl_seconds: {type: integer}
        source_removed_at: {type: integer}
        source_removed: {type: boolean}
        deletions_to_repeat: {type: array, items: {$ref: '#/components/schemas/Deletion'}}
        deletions_examined_to: {type: integer}
        deletions_dismissed_to: {type: integer}
    Deletion:
      type: object
      properties:
        job: {type: string}
        from: {type: integer}
        to: {type: integer}
        dc: {type: string}
        created_at: {type: integer}
        finished_at: {type: integer}
        failed: {type: boolean}
        filter_hashes: {type: array, items: {type: integer}}
    Alert:
      type: object
      properties:
        name: {type: string}
        sql: {type: string}
        anomalies: {$ref: '#/components/schemas/AnomalySource'}
        buckets: {type: array, items: {type: string}}
        every_seconds: {type: integer}
        for_seconds: {type: integer}
        url: {type: string}
        format: {type: string}
        summary: {type: string}
        link: {type: string}
        owner: {type: string}
        id: {type: integer}
        status: {$ref: '#/components/schemas/AlertStatus'}
    AnomalySource:
      type: object
      properties:
        bucket: {type: string}
        where: {type: string}
        by: {type: string}
        errors: {type: string}
        duration: {type: string}
    AlertStatus:
      type: object
      properties:
        state: {type: string}
        evaluated_at: {type: integer}
        trouble: {type: string}
        delivery_trouble: {type: string}
        warnings: {type: array, items: {type: string}}
        instances: {type: array, items: {$ref: '#/components/schemas/AlertInstance'}}
        changes: {type: array, items: {$ref: '#/components/schemas/AlertInstance'}}
    AlertInstance:
      type: object
      properties:
        labels: {type: object, additionalProperties: {type: string}}
        values: {type: object, additionalProperties: {type: string}}
        state: {type: string}
        active_at: {type: integer}
        fired_at: {type: integer}
        resolved_at: {type: integer}
    SavedItem:
      type: object
      properties:
        name: {type: string}
        kind: {type: string}
        title: {type: string}
        buckets: {type: array, items: {type: string}}
        content: {type: string}
        version: {type: integer}
        owner: {type: string}
        updated_by: {type: string}
        updated_at: {type: integer}
        editable: {type: boolean}
    Job:
      type: object
      properties:
        name: {type: string}
        kind: {type: string}
        state: {type: string}
        bucket: {type: string}
        from: {type: integer}
        to: {type: integer}
        dc: {type: string}
        cell: {type: string}
        type: {type: string}
        subtype: {type: string}
        where: {type: string}
        created_at: {type: integer}
        finished_at: {type: integer}
        position: {type: integer}
        seconds: {type: integer}
        chunks: {type: integer}
        events: {type: integer}
        stored_bytes: {type: integer}
        error: {type: string}
        error_code: {type: integer}
        is_stored: {type: boolean}
    Dictionary:
      type: object
      properties:
        bucket: {type: string}
        dc: {type: string}
        cell: {type: string}
        type: {type: string}
        id: {type: integer}
        bytes: {type: integer}
        state: {type: string}
        retired_at: {type: integer}
        removal_at: {type: integer}
        kept_for: {type: string}
