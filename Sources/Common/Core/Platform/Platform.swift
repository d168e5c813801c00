// Platform: threads, the messages and numbers that they share, and what the kernel tells about this process.
//
// It may import Base. Pure modules do not import it.
