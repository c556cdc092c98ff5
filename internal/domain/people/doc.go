// Package people has the rules for operators' accounts: passwords and their hashes, the scopes
// of tokens, who had which role when, delays after failed logins, and request rates.
//
// It is pure: it uses no clock, no randomness and no I/O; callers pass the time and random
// bytes. It guarantees:
//
//   - A password is stored as its argon2id hash in PHC form. The form includes the parameters,
//     so they can be raised while old hashes stay valid. A hash that needs more memory or time
//     than a fixed limit is refused before it is computed.
//   - Delays grow for the client that fails, never for the account that it tries: see
//     Throttle.
//   - A former role is known with its interval: see Tenures.
//   - A scope that was not granted allows nothing.
//
// The maps in these types are bounded. Only Throttle and Meter are safe for concurrent use.
package people
