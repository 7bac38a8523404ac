package history

// SearchBytes is how much event data one page of a search reads.
const SearchBytes = searchBytes
