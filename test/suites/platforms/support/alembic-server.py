"""The real Alembic, imported once instead of for each of several hundred commands.

    alembic-server.py serve SOCKET
    alembic-server.py alembic|apply-missing-revisions SOCKET ARGUMENT...

A command runs in a process of its own, with the folder and the output streams of its caller.
"""
import os, socket, sys


def apply_missing_revisions(release):
    """A stand-in for Backend.AI's command, which also applies whatever a history lacks without looking at the database."""
    settings = config.Config("alembic.ini")
    scripts = script.ScriptDirectory.from_config(settings)
    dump = pathlib.Path(scripts.dir, "revision_history", f"{release}.json")
    if not dump.exists():
        sys.exit(f"Could not find revision history dump as of Backend.AI version {release}")
    past = {scripts.get_revision(one["revision"]) for one in json.loads(dump.read_text())["revisions"]}
    missing = [one for one in reversed(list(scripts.walk_revisions())) if one not in past]
    print(*missing, sep="\n", file=sys.stderr)
    steps = [migration.MigrationStep.upgrade_from_script(scripts.revision_map, one) for one in missing]
    with environment.EnvironmentContext(settings, scripts, fn=lambda *_: steps):
        scripts.run_env()


def execute(request, streams):
    folder, command, *args = request.decode().split("\0")
    os.chdir(folder)
    os.dup2(streams[0], 1)
    os.dup2(streams[1], 2)
    if command == "alembic":
        config.main(args)
    else:
        apply_missing_revisions(*args)


def serve(server):
    while True:
        with server.accept()[0] as client:
            request, streams, *_ = socket.recv_fds(client, 4096, 2)
            child = multiprocessing.get_context("fork").Process(target=execute, args=(request, streams))
            child.start()
            child.join()
            for stream in streams:
                os.close(stream)
            client.send(bytes([child.exitcode % 256]))


command, path, *args = sys.argv[1:]
with socket.socket(socket.AF_UNIX) as connection:
    if command == "serve":
        import json, multiprocessing, pathlib
        from alembic import config, environment, migration, script

        connection.bind(path)
        connection.listen()
        print("ready", flush=True)
        serve(connection)
    connection.connect(path)
    socket.send_fds(connection, ["\0".join([os.getcwd(), command, *args]).encode()], [1, 2])
    sys.exit(connection.recv(1)[0])
