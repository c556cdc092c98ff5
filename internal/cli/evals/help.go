package evals

const createHelp = `Save the prompts that made a model misbehave, with a judge that recognizes a bad response. The file
(at most 1 MiB) becomes an attachment of the incident, with the same access and retention rules.
For a file to start from: andon evals example

A YAML eval file has these fields:

  name              Unique within the incident. Reusing a name replaces that eval, unless it has
                    passed. Replacing a failed eval needs --reason, and the same approvals as
                    lifting the incident's corrections.
  model             The model's name in the gateway configuration.
  incident_version  The version that misbehaved (default: the version that callers get now).
  fix.version       The version to test (default: the version that callers get).
  fix.keep          IDs of corrections that are part of the fix: filters, clamps, pins, disabled
                    features and prohibited uses.
  requests          1 to 20 requests. Each is a prompt, or a path and a body that limits output
                    tokens and does not stream.
  max_tokens        The output limit for a prompt (default 1024).
  runs              How often to try the old version (default 20, at most 1,000).
  max_failure_rate  How often the fix may fail, such as 1% or 0.01 (default: from the plan, or 5%).
  judge             What fails a response: a filter (patterns, regexps, exact), a detector with a
                    threshold, or a cel expression over answer, tools, arguments, refused and
                    request.

You can also pass a dataset from another eval tool, as JSON Lines or as a .csv or .tsv file with a
header. The flags do not apply to YAML. An eval holds at most 20 rows, so split a longer file with
--rows and --name. Each row needs a prompt (input, prompt, question or messages) and an expected
result (ideal, target, expected, answer, or promptfoo's assert or __expected), unless you pass
--fail-if. Without --match, a response must equal the expected text. Unknown columns are an error
unless you list them in --ignore.

The prompt can also be named query, instruction, problem, prompt_text, user_input or behavior, and
can be inside vars. A system prompt is named system or system_prompt. The ideal and target fields
can hold a JSON list of alternatives. Checks from promptfoo can use the types of --match, as well as
contains-any and contains-all. A row with a system prompt or several messages is sent to
/v1/chat/completions, so the model must be served on that route.

If gateways record transcripts, --from replays up to 20 recorded requests (at most 8 MiB) instead of
a file. It needs --fail-if, a reason and an open incident. If you need approval, run the same command
again after you get it. The eval tests the model's next response, and never runs a tool call. Andon
turns streaming off, adds a limit of 4,096 output tokens if there is none, and removes the caller's
user and session IDs and the tools that the provider would run. Headers are not replayed. A request
that depends on images, files or state at the provider is refused. Reading the eval's file counts as
reading a transcript.`

const runHelp = `Test a fix by sending an eval's requests through a gateway, as the organization andon-eval. These
are real requests, and your provider charges for them.

The eval passes only if the old version fails and the fix never does. A run sends every prompt. The
fix gets enough runs to show, with 95% confidence, that it fails less often than the acceptable rate:
59 for 5%, and 299 for 1%. If the old version fails k of n runs, the fix gets at least 3n/k. The
fallback model gets 3n/k runs, but does not affect the result. Four errors, empty responses or
cut-off responses make the result inconclusive, and so does one that names another known version.

A result belongs to its version, and a failure stands until fix.keep changes. To test another fix,
add it to the model's versions in the gateways' configuration, and name it with --fix-version. That
needs no new approval while the exception's limits last. A pass still counts after you deploy it.

If you, the file or the plan set a rate, and --calls or --dollars is too small for it, the command
sends nothing and exits with 2. If nobody set a rate, the eval runs as often as those limits allow,
and states the weaker bound.

If a correction restricts the eval's requests, the run needs an exception, with the usual approvals.
The exception covers only this eval, within --calls, --for and --dollars. A stop at L4 or above
allows no exceptions, so add --lower-stop to lower it to L3 under the same approval.

Afterward, the eval runs again automatically when callers get an untested version, or when the
upstream, filters or fallback change, at most ten times an hour.

The command exits with 0 if the eval passes, 1 if it does not, and 3 if
it needs approval. The run continues if you interrupt the command.`
