"""Who may take part in a move."""

import importlib
import json
import zlib
from pathlib import Path

import grpc
from case import Case
from imports import harness
from silo import Step


class Access(Case):
    def new_token(self, role, *limits):
        made = json.loads(self.qvtctl("token", "new", "--name", role, "--role", role, "--cluster", "default", *limits))
        with Path(self.folder, "credentials").open("a") as credentials:
            print(made["line"], file=credentials)
        return {"QVT_TOKEN": made["token"]}

    def test_actors_move_with_the_least_rights(self):
        silo = self.new_token("silo", "--silos", "silo-*", "--types", "Counter")
        reader, admin = self.new_token("reader"), self.new_token("admin")
        self.start_tracker("--auth-file", f"{self.folder}/credentials")
        self.environment |= reader
        source, target = self.start_silos(environment=silo)
        self.start_load(counts_only=False)
        for token in (reader, silo):
            self.environment |= token
            with self.assertRaisesRegex(AssertionError, "PERMISSION_DENIED"):
                self.begin_move(source, target)
        self.environment |= admin
        self.begin_busy_move(source, target)
        source.order("unblock")
        self.expect_journal((source, 1), (target, 5))
        source.stop()
        self.settle()
        self.conclude()

    def record_of(self, silo):
        return self.tracker.stub().GetSilo(harness.messages().GetSiloRequest(silo_id=silo.name)).silo

    def test_chunk_with_a_wrong_proof_is_refused(self):
        """The chunk is right in all else. If the target took it, it would miss the real packets."""
        source, target = self.start_cluster()
        for one, other in ((source, target), (target, source)):  # the target has seen a right proof before
            other.expect("move", step=Step.ARRIVED, **self.begin_move(one, other))
        move = self.begin_busy_move(source, target)
        target.wait_for(lambda: target.report()["moving"], "the move")
        trust = grpc.ssl_channel_credentials(self.record_of(target).peer_certificate.encode())
        peer = importlib.import_module("quark.peer.v1.silo_peer_pb2")
        data = peer.Packets(packets=[peer.Packet(actor_id="counter-0")]).SerializeToString()
        chunk = peer.Chunk(actor_type="Counter", slot=move["slot"], target_term=move["term"], total=len(data), data=data,
                           sender=self.record_of(source).incarnation, checksum=zlib.crc32(data))
        options = [("grpc.ssl_target_name_override", "silo.invalid"), ("grpc.enable_http_proxy", 0)]
        with grpc.secure_channel(target.link.address, trust, options) as channel:
            for chunk.proof in (b"", bytes(64), bytes(range(64)), bytes(1000)):
                with self.assertRaises(grpc.RpcError) as refusal:
                    channel.unary_unary("/quark.peer.v1.SiloPeer/SendChunk")(chunk.SerializeToString(), harness.PATIENCE_S)
                self.assertEqual(grpc.StatusCode.UNAUTHENTICATED, refusal.exception.code(), refusal.exception)
        self.assertEqual([], target.seen("move", step=Step.RECEIVED, **move))
        source.order("unblock")
        self.expect_journal((source, 1), (target, 5))
        self.conclude()
