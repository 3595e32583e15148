# A deployed bot runs with plain Node.js, which needs node_modules.
nodeLinker: node-modules
