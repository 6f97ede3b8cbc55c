"""Starts a real ZooKeeper and an agent beside it, in the network namespace of a test."""

import socket

from kazoo.security import make_digest_acl_credential

ORIGINAL, AGENT = "127.0.0.1:2180", "127.0.0.1:2181"


def start_both(servers):
    config = servers.work / "zoo.cfg"
    config.write_text(f"dataDir={servers.work}/zoo\nclientPortAddress=127.0.0.1\nclientPort=2180\ntickTime=2000\n")
    main = "org.apache.zookeeper.server.ZooKeeperServerMain"
    options = ["-Dzookeeper.admin.enableServer=false", "-Dzookeeper.4lw.commands.whitelist=*"]
    superuser = make_digest_acl_credential("super", "test")
    options.append(f"-Dzookeeper.DigestAuthenticationProvider.superDigest={superuser}")
    servers.start("zookeeper", ["java", *options, main, str(config)], is_serving)
    servers.tidings(1, "--zookeeper", AGENT, "--map-prefix", "/kazootests/ format=address")


def is_serving():
    with socket.create_connection(("127.0.0.1", 2180), timeout=2) as connection:
        connection.sendall(b"srvr")
        return b"Mode" in connection.recv(4096)
