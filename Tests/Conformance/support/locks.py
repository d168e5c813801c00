"""Calls of the Lock and Election services, which `Client.call` does not cover."""
import grpc

from support.lib import Client, message


def lock_method(client: Client, method: str) -> grpc.UnaryUnaryMultiCallable:
    service: str = "v3lockpb.Lock" if method in ("Lock", "Unlock") else "v3electionpb.Election"
    return client.channel.unary_unary(f"/{service}/{method}", request_serializer=lambda request: request.SerializeToString(),
                                      response_deserializer=message(method + "Response").FromString)


def acquire(client: Client, method: str, name: bytes, lease: int, metadata: list[tuple[str, str]] | None = None) -> grpc.Future:
    """Sends Lock or Campaign without waiting for the response."""
    return lock_method(client, method).future(message(method + "Request")(name=name, lease=lease), timeout=40, metadata=metadata)


def lock_key(name: bytes, lease: int) -> bytes:
    return b"%s/%x" % (name, lease)
