package adapters

// Deprecated: Use [StoreWithOwnRecord].
type Own[R any] = StoreWithOwnRecord[R]
