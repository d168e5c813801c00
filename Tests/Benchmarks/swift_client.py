"""The Swift client library beside bare grpc-swift calls and Python's grpcio.

usage: swift_client.py

Build the Swift program first: swift build --package-path Tests/ClientLibrary -c release --product benchmark
All clients use one connection to the same member, and take turns within each round. Needs an otherwise idle machine.
"""
import asyncio
import os
import statistics
import time

import grpc

from support.lib import OURS, ROOT, Client, Server, message, run

PROGRAM = os.path.join(ROOT, "Tests/ClientLibrary/.build/release/benchmark")
CLIENTS = ["library", "bare", "bare-without-timeout", "grpcio"]
ROUNDS, SECONDS = 5, 2
KEY, VALUE = b"benchmark", b"v" * 256


async def grpcio(endpoint, operation, tasks):
    name, fields = ("Put", {"key": KEY, "value": VALUE}) if operation == "put" else ("Range", {"key": KEY})
    request, latencies = message(name + "Request"), []
    async with grpc.aio.insecure_channel(endpoint) as channel:
        call = channel.unary_unary("/etcdserverpb.KV/" + name, request.SerializeToString, message(name + "Response").FromString)
        for _ in range(100):
            await call(request(**fields), timeout=10)
        start, cpu = time.monotonic(), time.process_time()

        async def work():
            while (began := time.monotonic()) - start < SECONDS:
                await call(request(**fields), timeout=10)
                latencies.append(time.monotonic() - began)
        await asyncio.gather(*(work() for _ in range(tasks)))
        count = len(latencies)
        return count / (time.monotonic() - start), sorted(latencies)[count * 99 // 100] * 1e3, (time.process_time() - cpu) / count * 1e6


def measure(client, server, operation, tasks):
    if client == "grpcio":
        return asyncio.run(grpcio(server.endpoint, operation, tasks))
    code, out, err = run([PROGRAM, client, operation, str(tasks), str(SECONDS), str(server.client)])
    assert code == 0, err
    return [float(word) for word in out.split()]


def contended_updates(server):
    for clients in (1, 10, 100):
        rounds = []
        for _ in range(ROUNDS):
            code, out, err = run([PROGRAM, "updates", str(clients), server.endpoint])
            assert code == 0 and out.split()[:2] == ["100", "100"], out + err
            rounds.append(float(out.split()[2]))
        print(f"100 concurrent updates of one key from {clients} clients: median {statistics.median(rounds):.2f} s, slowest {max(rounds):.2f} s")


def main():
    server = Server(OURS)
    Client(server.endpoint).call("KV/Put", key=KEY, value=VALUE)
    print("| Workload | Client | Requests/s | p99 (ms) | Client CPU per request (µs) |\n|---|---|---|---|---|")
    for operation in ("get", "put"):
        for tasks in (1, 100):
            results = {client: [] for client in CLIENTS}
            for number in range(ROUNDS):
                for client in CLIENTS[::-1 if number % 2 else 1]:
                    results[client].append(measure(client, server, operation, tasks))
            for client, rounds in results.items():
                rate, p99, cpu = map(statistics.median, zip(*rounds))
                print(f"| {operation}, {tasks} at a time | {client} | {rate:,.0f} | {p99:.2f} | {cpu:.0f} |", flush=True)
    contended_updates(server)


if __name__ == "__main__":
    main()
