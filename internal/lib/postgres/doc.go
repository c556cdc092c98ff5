// Package postgres keeps a control plane's ledger and files in PostgreSQL 13 or later, and elects the one node
// that may write them. It keeps no state in a session, so it works behind PgBouncer in transaction mode.
//
// # Election
//
// The leader holds a lease of four seconds on the database's clock, and renews it twice a second. Any node can
// take a lease that has ended or was released, which begins a [Term]. The leader counts the lease on its own
// clock from before it sent the last renewal, so it gives up before another node can take over. An outage of
// the database that is shorter than the rest of the lease needs no new term.
//
// # Fencing
//
// Term numbers can repeat after a restore or the promotion of a replica, so each term also has a random holder
// ID. Writes go through two lanes, one for the ledger and one for files. A lane has its own connection, and a
// row with the holder and the number of its last write. Every write first locks that row and compares:
//
//   - Another holder: the node was deposed, and its term ends.
//   - The previous number: the write proceeds.
//   - This number or a later one: an earlier attempt has committed, so nothing is written twice.
//   - An older number: the database has lost writes, and the term ends. Renewals check this too.
//
// A write whose outcome is unknown is therefore looked up by sending it again. If that gives no answer, the term
// ends, and the next one reads what the database has. A takeover changes the holder of both lanes.
//
// Every write is one message of the simple query protocol. The server receives all of it before it takes a lock,
// and commits without hearing from the client again, so a frozen leader holds no lock. Renewals, the ledger and
// files share no row and no connection, and large files are written in pieces, so none waits for another.
//
// # Replicas
//
// Writes commit with synchronous_commit = local, so a replica that is down blocks none of them.
// [Term.WaitReplicated] waits for the replicas separately. A promoted replica can lack the last renewals, so the
// old leader can overlap with its successor until its next renewal or the end of its lease, but cannot write there.
// Keeping two primaries from running at once is the job of the database's own failover.
//
// # Encryption
//
// Files and personal values are encrypted with AES-256-GCM, under keys derived from the store key, the
// installation's ID and their name. A piece of a file is also bound to its version and position. Names, sizes,
// ledger entries and the usage table are not encrypted, and encryption does not detect that a whole file was replaced
// by an older version.
package postgres
